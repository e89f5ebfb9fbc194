# Alert rules for gateways and sidecars. Scrape /metrics at the --admin address of each.
groups:
  - name: quorate-gateway
    rules:
      - alert: QuorateRouteFails
        expr: >-
          sum by (job, route) (rate(quorate_gateway_requests_total{status=~"5.."}[5m]))
          / sum by (job, route) (rate(quorate_gateway_requests_total[5m])) > 0.05
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "More than 5 % of the requests of the route {{ $labels.route }} fail"
      - alert: QuorateRouteWithoutInstances
        expr: sum by (job, instance, route) (quorate_gateway_instances{condition!="ejected"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The route {{ $labels.route }} has no healthy instance at {{ $labels.instance }}"
      - alert: QuorateRouteDegraded
        expr: sum by (job, route) (rate(quorate_gateway_degraded_total[5m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The route {{ $labels.route }} gives stale or fixed answers"
      - alert: QuorateInvalidRoute
        expr: quorate_gateway_invalid_routes > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot read a route: see `quorate route list`"
      - alert: QuorateGatewayWithoutCluster
        expr: rate(quorate_gateway_watch_errors_total[2m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot follow its routes, and uses the last known ones"
