import { call } from "../api/connection";
import { useQuery } from "../api/hooks";
import { Keyspace, type KeyspaceInfo, KeyspaceKind } from "../gen/quorate/v1/keyspace_pb";
import { t } from "../i18n/zh";
import { chosenKeyspace, go, link, route } from "../route";

export const isStrong = ({ kind }: KeyspaceInfo) => kind === KeyspaceKind.STRONG || kind === KeyspaceKind.UNSPECIFIED;
export const isLedger = ({ kind }: KeyspaceInfo) => kind === KeyspaceKind.LEDGER;
export const isOneGroup = (keyspace: KeyspaceInfo) => isStrong(keyspace) && !keyspace.sharding;

export const useKeyspaces = (refreshMs = 0) => useQuery(async () => (await call(Keyspace.method.list, {})).keyspaces, [], refreshMs);

type PickerProps = { chosen?: string; names?: (keyspace: KeyspaceInfo) => string[] };

/** Chooses the keyspace of the page. `names` says which entries a keyspace has in the list: by default a ledger has none. */
export function KeyspacePicker({ chosen = chosenKeyspace(), names = (it) => (isLedger(it) ? [] : [it.name]) }: PickerProps) {
  const all = new Set([...(useKeyspaces().data ?? []).flatMap(names), chosen]);
  return (
    <label class="actions">
      <span class="muted">{t("Keyspace")}</span>
      <select value={chosen} onChange={(event) => go(link(route.value.page, { keyspace: event.currentTarget.value }))}>
        {[...all].map((name) => (
          <option key={name}>{name}</option>
        ))}
      </select>
    </label>
  );
}
