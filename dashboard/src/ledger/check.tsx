// The card that checks a proof in the browser.
import { useId, useMemo, useRef, useState } from "preact/hooks";
import { decode, show } from "../api/bytes";
import { asError } from "../api/hooks";
import type { LedgerDescription } from "../gen/quorate/v1/ledger_pb";
import { language } from "../i18n";
import { t } from "../i18n/zh";
import { count, size } from "../ui/format";
import { Button, Card, Facts, Problem, Text } from "../ui/parts";
import { Value } from "../ui/value";
import { MAX_TEXT_BYTES, type Verdict, verify } from "./verify";

type FileFieldProps = { label: string; load: string; hint: string; value: string; onChange: (text: string) => void };

/** A text that the user pastes, or loads from a file. */
function FileField({ label, load, hint, value, onChange }: FileFieldProps) {
  const [id, input, [error, setError]] = [useId(), useRef<HTMLInputElement>(null), useState<Error>()];
  const change = (text: string) => {
    setError(undefined);
    onChange(text);
  };
  const read = async (element: HTMLInputElement) => {
    const file = element.files?.[0];
    if (!file) return;
    const bytes = file.size <= MAX_TEXT_BYTES ? await file.arrayBuffer().catch(() => undefined) : undefined;
    const text = bytes && decode(new Uint8Array(bytes));
    element.value = "";
    // Without a text, the name takes its place: an empty field would stand for the member's policy.
    change(text?.trim() ? text : file.name);
    if (!text?.trim())
      setError(new Error(t("{name} has no text in UTF-8 of at most {most}.", { name: file.name, most: size(MAX_TEXT_BYTES) })));
  };
  return (
    <div class="field file">
      <div class="actions">
        <label for={id}>{label}</label>
        <input ref={input} type="file" hidden onChange={(event) => read(event.currentTarget)} />
        <Button onClick={() => input.current?.click()}>{load}</Button>
      </div>
      <textarea
        id={id}
        class="mono"
        rows={6}
        spellcheck={false}
        aria-describedby={`${id}-hint`}
        value={value}
        onInput={(event) => change(event.currentTarget.value)}
      />
      <small id={`${id}-hint`}>{hint}</small>
      <Problem error={error} />
    </div>
  );
}

function Outcome({ verdict }: { verdict: Verdict | Error }) {
  if (verdict instanceof Error) return <Problem error={new Error(t("Refused: {reason}", { reason: verdict.message }))} />;
  const values = { index: verdict.entry?.index ?? 0, size: count(verdict.size) };
  return (
    <p class="notice good" role="status">
      {verdict.entry
        ? t("Verified: this is entry {index} of the {size} that a quorum has signed.", values)
        : t("Verified: a quorum has signed {size} entries.", values)}
    </p>
  );
}

function Details({ verdict: { origin, epoch, signers, entry }, shown }: { verdict: Verdict; shown?: string }) {
  return (
    <>
      {shown && shown !== origin && (
        <p class="notice warn">{t("The proof and the policy are of another ledger than the one on this page.")}</p>
      )}
      <Facts
        facts={[
          [t("Origin"), <Text key="origin" of={origin} />],
          [t("Epoch"), count(epoch)],
          [t("Signed by"), signers.map((name) => show(name.replace(/@[0-9a-f]+$/, ""))).join(", ")],
        ]}
      />
      {entry && <Value bytes={entry.bytes} />}
    </>
  );
}

type Props = { ledger?: LedgerDescription; proof: string; setProof: (text: string) => void };

export function CheckProof({ ledger, proof, setProof }: Props) {
  const [own, setOwn] = useState("");
  const isOwn = own.trim() !== "";
  const policy = isOwn ? own : ledger?.policy;
  const verdict = useMemo(() => {
    try {
      return proof.trim() && policy ? verify(proof, policy) : undefined;
    } catch (thrown) {
      return asError(thrown);
    }
  }, [proof, policy, language.value]);
  return (
    <Card title={t("Check a proof")}>
      <p class="muted">
        {t("Your browser checks the proof, with a script from this member. If you do not trust the member, run “quorate ledger verify”.")}
      </p>
      <div class="columns">
        <FileField
          label={t("Proof")}
          load={t("Load a proof…")}
          hint={t("The file of “quorate ledger append --proof”, or a checkpoint.")}
          value={proof}
          onChange={setProof}
        />
        <FileField
          label={t("Policy")}
          load={t("Load a policy…")}
          hint={t("The output of “quorate ledger policy”. Empty means the member’s policy.")}
          value={own}
          onChange={setOwn}
        />
      </div>
      {verdict && <Outcome verdict={verdict} />}
      {verdict && !isOwn && (
        <p class="notice info">
          {t("Checked with the policy that the member shows. Compare its origin with one from a source that you trust.")}
        </p>
      )}
      {verdict && !(verdict instanceof Error) && <Details verdict={verdict} shown={ledger?.origin} />}
    </Card>
  );
}
