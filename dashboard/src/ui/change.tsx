// Every change goes through one dialog, which shows the equivalent command line while the user types.
import { signal } from "@preact/signals";
import type { ComponentChildren as Children } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { CallError } from "../api/connection";
import { asError, changeCount } from "../api/hooks";
import { t } from "../i18n/zh";
import { Button, Problem } from "./parts";

type Values<Name extends string> = Record<Name, string>;

export type Field<Name extends string = string> = {
  label: string;
  initial?: string;
  type?: "number" | "password" | "checkbox" | "lines";
  options?: [value: string, text: string][];
  required?: boolean;
  /** The greatest number. */
  most?: number;
  hint?: string;
  when?: (values: Values<Name>) => boolean;
};

/** A change: its command line, and the calls that make it. */
export type Plan = { command: string; run: () => Promise<unknown> };

type Change<Name extends string> = {
  title: string;
  /** What is lost. A change with a warning has a red button. */
  warning?: string;
  fields?: Record<Name, Field<NoInfer<Name>>>;
  /** May throw if the values make no sense. A hidden or unchecked field has the empty value. */
  plan: (values: Values<Name>) => Plan;
};

const pending = signal<Change<string> | undefined>(undefined);
const done = signal<{ title: string; command: string; error?: Error } | undefined>(undefined);

/** Opens the dialog for a change. */
export function ask<Name extends string = never>(change: Change<Name>) {
  pending.value = change as Change<string>;
}

/** Makes a change, and says in a failure whether it may have been applied. */
async function apply(title: string, plan: Plan): Promise<Error | undefined> {
  try {
    await plan.run();
    done.value = { title, command: plan.command };
  } catch (thrown) {
    const outcome =
      thrown instanceof CallError && thrown.mayBeApplied
        ? t("The change may or may not have been applied. Look before you repeat it.")
        : t("Nothing was changed.");
    return new Error(`${asError(thrown).message}\n${outcome}`);
  } finally {
    changeCount.value++;
  }
}

/** Makes a change without a dialog. */
export async function applyNow(title: string, plan: Plan) {
  const error = await apply(title, plan);
  if (error) done.value = { title, command: plan.command, error };
}

export function CommandLine({ text }: { text: string }) {
  const [copied, setCopied] = useState("");
  const code = useRef<HTMLTextAreaElement>(null);
  const copy = () => {
    code.current?.select();
    // The clipboard API exists only on localhost and with TLS.
    if (navigator.clipboard) void navigator.clipboard.writeText(text).then(() => setCopied(text));
    else if (document.execCommand("copy")) setCopied(text);
  };
  return (
    <div class="command">
      <textarea ref={code} class="mono" readOnly aria-label={t("Command line")} value={text} />
      <Button onClick={copy}>{copied === text ? t("Copied") : t("Copy")}</Button>
    </div>
  );
}

export function Dialog({ title, onClose, children }: { title: string; onClose: () => void; children: Children }) {
  const [dialog, id] = [useRef<HTMLDialogElement>(null), useId()];
  useLayoutEffect(() => {
    const [element, opener] = [dialog.current, document.activeElement as HTMLElement | null];
    element?.showModal();
    return () => {
      element?.close();
      opener?.focus();
    };
  }, []);
  return (
    <dialog ref={dialog} onCancel={onClose} aria-labelledby={id}>
      <h2 id={id}>{title}</h2>
      {children}
    </dialog>
  );
}

function Input({ field, value, onInput }: { field: Field; value: string; onInput: (value: string) => void }) {
  const id = useId();
  const common = { id, value, required: field.required, "aria-describedby": field.hint && `${id}-hint` };
  const read = (event: Event) => onInput((event.currentTarget as HTMLInputElement).value);
  const control = () => {
    if (field.options) {
      return (
        <select {...common} onChange={read}>
          {field.options.map(([option, text]) => (
            <option key={option} value={option}>
              {text}
            </option>
          ))}
        </select>
      );
    }
    if (field.type === "lines") return <textarea {...common} class="mono" rows={7} spellcheck={false} onInput={read} />;
    if (field.type === "checkbox") return <input id={id} type="checkbox" checked={!!value} onChange={() => onInput(value ? "" : "on")} />;
    if (field.type === "password") return <input {...common} type="password" autocomplete="new-password" onInput={read} />;
    const digits = field.type === "number" ? ({ inputMode: "numeric", pattern: "[0-9]*" } as const) : {};
    return <input {...common} {...digits} type="text" spellcheck={false} autocomplete="off" onInput={read} />;
  };
  return (
    <div class={`field ${field.type ?? ""}`}>
      <label for={id}>{field.label}</label>
      {control()}
      {field.hint && <small id={`${id}-hint`}>{field.hint}</small>}
    </div>
  );
}

function ChangeForm({ change }: { change: Change<string> }) {
  const fields = Object.entries(change.fields ?? {});
  const [typed, setTyped] = useState(() =>
    Object.fromEntries(fields.map(([name, it]) => [name, it.initial ?? it.options?.[0]?.[0] ?? ""])),
  );
  const [[error, setError], [isBusy, setBusy]] = [useState<Error>(), useState(false)];
  const shown = fields.filter(([, field]) => field.when?.(typed) ?? true);
  const values = Object.fromEntries(fields.map((entry) => [entry[0], shown.includes(entry) ? (typed[entry[0]] ?? "") : ""]));
  let plan: Plan | Error;
  try {
    for (const [name, { type, label, most = Number.MAX_SAFE_INTEGER }] of shown) {
      const value = values[name] ?? "";
      if (type !== "number" || (/^\d*$/.test(value) && Number(value) <= most)) continue;
      throw new Error(t("{field} is {value}: expected a whole number up to {most}.", { field: label, value, most }));
    }
    plan = change.plan(values);
  } catch (thrown) {
    plan = asError(thrown);
  }
  const close = () => {
    if (pending.value === change) pending.value = undefined;
  };
  const submit = async (event: Event) => {
    event.preventDefault();
    if (plan instanceof Error || isBusy) return;
    setBusy(true);
    const failure = await apply(change.title, plan);
    setBusy(false);
    setError(failure);
    if (!failure) close();
    else if (pending.value !== change) done.value = { title: change.title, command: plan.command, error: failure };
  };
  return (
    <Dialog title={change.title} onClose={close}>
      <form onSubmit={submit}>
        {change.warning && <p class="notice warn">{change.warning}</p>}
        <div class="fields">
          {shown.map(([name, field]) => (
            <Input
              key={name}
              field={field}
              value={values[name] ?? ""}
              onInput={(value) => setTyped((old) => ({ ...old, [name]: value }))}
            />
          ))}
        </div>
        <p class="caption">{t("The same on the command line")}</p>
        {plan instanceof Error ? <Problem error={plan} /> : <CommandLine text={plan.command} />}
        <Problem error={error} />
        <div class="actions">
          <Button onClick={close}>{t("Cancel")}</Button>
          <button type="submit" class={change.warning ? "danger solid" : "primary"} aria-disabled={isBusy || plan instanceof Error}>
            {isBusy ? t("Working…") : t("Apply")}
          </button>
        </div>
      </form>
    </Dialog>
  );
}

export const isAsking = () => pending.value !== undefined;

export function cancelChange() {
  pending.value = undefined;
}

export function forgetLastChange() {
  done.value = undefined;
}

/** The open dialog, and the result of the last change. */
export function Changes() {
  const last = done.value;
  return (
    <>
      {pending.value && <ChangeForm change={pending.value} />}
      <div role="status">
        {last && (
          <div class="result">
            <strong>{last.error ? t("Failed: {title}", { title: last.title }) : t("Done: {title}", { title: last.title })}</strong>
            <Button onClick={forgetLastChange}>{t("Close")}</Button>
            <Problem error={last.error} />
            <CommandLine text={last.command} />
          </div>
        )}
      </div>
    </>
  );
}
