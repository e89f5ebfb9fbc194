// Calls of the public API, through the JSON API of a member. The token travels in a header: the page uses no cookies.
import {
  create,
  type DescMessage,
  type DescMethod,
  fromJson,
  type JsonValue,
  type MessageInitShape,
  type MessageShape,
  toJsonString,
} from "@bufbuild/protobuf";
import { signal } from "@preact/signals";
import { t } from "../i18n/zh";
import { stored } from "../stored";
import { encode } from "./bytes";

/** The member that the page talks to. It changes when that member fails. */
export const endpoint = signal(location.origin);
export const token = stored<string>("token", "", "sessionStorage");
export const user = stored<string>("user", "", "sessionStorage");
export const needsLogin = signal(false);

/** The gRPC codes that the page tells apart. */
export const Code = { NotFound: 5, PermissionDenied: 7, Unimplemented: 12, Unavailable: 14, Unauthenticated: 16 };

/** The codes after which a change may have been applied, unless the member says more. */
const UNCERTAIN = [1, 2, 4, 13, 14, 15];

/** A failed call. */
export class CallError extends Error {
  constructor(
    message: string,
    readonly code: number,
    readonly mayBeApplied = UNCERTAIN.includes(code),
  ) {
    super(message);
  }
}

type ErrorBody = { message?: string; code?: number; details?: { outcome?: string }[] };

function errorOf({ message = "", code = 2, details }: ErrorBody): CallError {
  if (code === Code.Unauthenticated || /user name is empty|revision of auth store is old/.test(message)) needsLogin.value = true;
  const outcome = details?.[0]?.outcome;
  return new CallError(message.replace(/^(etcdserver|quorate): /, ""), code, outcome ? outcome !== "OUTCOME_NOT_APPLIED" : undefined);
}

type Method<I extends DescMessage, O extends DescMessage> = DescMethod & { input: I; output: O };
export type Options = { keyspace?: string; signal?: AbortSignal; at?: string };

const silent = (options: Options) =>
  new CallError(t("{address} does not answer.", { address: options.at ?? endpoint.peek() }), Code.Unavailable);

async function send(method: DescMethod, body: string, accept: string, options: Options): Promise<Response> {
  const headers: Record<string, string> = { accept, "content-type": "application/json" };
  if (token.peek()) headers.authorization = token.peek();
  // A header takes bytes, one for each character, and no control characters.
  if (options.keyspace) headers["quorate-keyspace"] = String.fromCharCode(...encode(options.keyspace.replace(/\p{Cc}/gu, "?")));
  const url = `${options.at ?? endpoint.peek()}/${method.parent.typeName}/${method.name}`;
  const response = await fetch(url, { method: "POST", headers, body, signal: options.signal }).catch(() => {
    throw silent(options);
  });
  if (response.ok || response.headers.get("content-type") === "text/event-stream") return response;
  const text = await response.text();
  throw errorOf(text.startsWith("{") ? JSON.parse(text) : { message: text, code: Code.Unimplemented });
}

const decode = <O extends DescMessage>(output: O, json: JsonValue) => fromJson(output, json, { ignoreUnknownFields: true });

/** Makes a call with one response. Without a signal it gives up after 20 seconds. */
export async function call<I extends DescMessage, O extends DescMessage>(
  method: Method<I, O>,
  request: MessageInitShape<I>,
  options: Options = {},
): Promise<MessageShape<O>> {
  const body = toJsonString(method.input, create(method.input, request));
  const response = await send(method, body, "application/json", { ...options, signal: options.signal ?? AbortSignal.timeout(20_000) });
  return decode<O>(method.output, await response.json());
}

/** Makes a call with several requests and one response. */
export async function upload<I extends DescMessage, O extends DescMessage>(
  method: Method<I, O>,
  requests: MessageInitShape<I>[],
  options: Options = {},
): Promise<MessageShape<O>> {
  const body = requests.map((request) => toJsonString(method.input, create(method.input, request))).join("\n");
  return decode<O>(method.output, await (await send(method, body, "application/json", options)).json());
}

/** Makes a call whose responses arrive as server-sent events. The browser's EventSource is of no use here, because it cannot send a token. */
export async function* stream<I extends DescMessage, O extends DescMessage>(
  method: Method<I, O>,
  request: MessageInitShape<I>,
  options: Options = {},
): AsyncGenerator<MessageShape<O>> {
  const response = await send(method, toJsonString(method.input, create(method.input, request)), "text/event-stream", options);
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  if (!reader) return;
  try {
    for (let rest = ""; ; ) {
      const { done, value } = await reader.read().catch(() => {
        throw silent(options);
      });
      if (done) return;
      const events = (rest + value).split("\n\n");
      rest = events.pop() ?? "";
      for (const event of events) {
        const data: { result?: JsonValue; error?: ErrorBody } = JSON.parse(event.slice("data:".length));
        if (data.error) throw errorOf(data.error);
        yield decode<O>(method.output, data.result ?? {});
      }
    }
  } finally {
    reader.cancel().catch(() => {});
  }
}
