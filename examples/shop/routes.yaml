# quorate route apply examples/shop/routes.yaml
products:
  path: /products
  to: products
  cache: 16MiB
  stale: 1h
cart:
  path: /cart
  to: cart
  strip-prefix: true
  timeout: 5s
  rate: 100/s
