// The place in the dashboard is the fragment of its URL, such as `#/keys?prefix=a`. So every view has a link, and the Back button works.
import { signal } from "@preact/signals";

type Parameters = Record<string, string | undefined>;

function read() {
  const [page = "", ...query] = location.hash.replace(/^#\/?/, "").split("?");
  const parameters: Parameters = Object.fromEntries(new URLSearchParams(query.join("?")));
  return { page: page || "overview", parameters };
}

export const route = signal(read());
addEventListener("hashchange", () => {
  route.value = read();
});

/** The link to a page. Empty parameters are left out. */
export function link(page: string, parameters: Parameters = {}): string {
  const query = String(new URLSearchParams(Object.entries(parameters).flatMap(([name, value]) => (value ? [[name, value]] : []))));
  return `#/${page}${query && `?${query}`}`;
}

/** The link to the current page with some other parameters. */
export const here = (changes: Parameters) => link(route.value.page, { ...route.value.parameters, ...changes });

export function go(href: string) {
  location.hash = href;
}

/** The keyspace that the URL names. */
export const chosenKeyspace = () => route.value.parameters.keyspace ?? "default";
