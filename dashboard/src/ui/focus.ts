/** Keeps the focus near its place when the focused element is removed. A browser would move it to the top of the page. */
export function keepFocus() {
  let path: EventTarget[] = [];
  addEventListener("focusin", (event) => {
    path = event.composedPath();
  });
  const restore = () => {
    const nearest = path.find((element) => element instanceof HTMLElement && element.isConnected);
    if (document.activeElement !== document.body || nearest === path[0] || !(nearest instanceof HTMLElement)) return;
    const target = nearest.closest("main") ? nearest : document.querySelector("main");
    target?.setAttribute("tabindex", "-1");
    target?.focus({ preventScroll: true });
  };
  new MutationObserver(restore).observe(document.body, { childList: true, subtree: true });
}
