// Users, roles and permissions. A user without the role root sees only its own.
import { parse, prefixEnd, show } from "../api/bytes";
import { report } from "../api/cluster";
import { command, noCommand } from "../api/command";
import { CallError, Code, call, user as me } from "../api/connection";
import { useQuery } from "../api/hooks";
import { type Permission, Permission_Type as Right } from "../gen/authpb/auth_pb";
import { Auth } from "../gen/etcdserverpb/auth_pb";
import { Keyspace } from "../gen/quorate/v1/keyspace_pb";
import { t } from "../i18n/zh";
import { go, here, route } from "../route";
import { ask } from "../ui/change";
import { Badge, Button, Card, Loaded, Page, Search, Table, Text } from "../ui/parts";

const method = Auth.method;
const rights = (): [string, string][] => [
  ["read", t("Read")],
  ["write", t("Write")],
  ["readwrite", t("Read and write")],
];

/** Each user and each role takes a call, so the page shows this many of them. */
const SHOWN = 30;

const unlessDenied = (error: unknown) =>
  error instanceof CallError && error.code === Code.PermissionDenied ? undefined : Promise.reject(error);

async function readAll(filter: string) {
  const allUsers = (await call(method.userList, {}).catch(unlessDenied))?.users;
  const matching = (names: string[]) => names.filter((name) => name.startsWith(filter));
  const readUser = async (name: string) => ({ name, roles: (await call(method.userGet, { name })).roles });
  const users = await Promise.all((allUsers ? matching(allUsers).slice(0, SHOWN) : [me.value]).map(readUser));
  const { keyspaces } = await call(Keyspace.method.list, {});
  const readRole = async (name: string) => {
    const own = (await call(method.roleGet, { role: name })).perm.map((permission) => ({ keyspace: "default", permission }));
    const others = keyspaces
      .filter(({ id }) => id > 0n)
      .flatMap(({ name: keyspace, permissions }) =>
        permissions.flatMap(({ role, permission }) => (role === name && permission ? [{ keyspace, permission }] : [])),
      );
    return { name, grants: [...own, ...others] };
  };
  const roleNames = allUsers ? (await call(method.roleList, {})).roles : (users[0]?.roles ?? []);
  const roles = await Promise.all(matching(roleNames).slice(0, SHOWN).map(readRole));
  const isCut = [allUsers ?? [], roleNames].some((names) => matching(names).length > SHOWN);
  return { users, roles, roleNames, isCut, isRoot: allUsers !== undefined, keyspaces: keyspaces.map(({ name }) => name) };
}

/** Asks for a change whose command has only names. */
function confirm(title: string, verb: string, words: string[], run: () => Promise<unknown>, warning?: string) {
  ask({ title, warning, plan: () => ({ command: command(verb, words), run }) });
}

/** The commands ask for the password, so that it is never shown. */
function setPassword(existing?: string) {
  ask({
    title: existing ? t("Change the password of {name}", { name: existing }) : t("Add a user"),
    fields: {
      name: { label: t("Name"), required: true, when: () => !existing },
      password: { label: t("Password"), type: "password", required: true },
    },
    plan: ({ name, password }) =>
      existing
        ? { command: command("user passwd", [existing]), run: () => call(method.userChangePassword, { name: existing, password }) }
        : { command: name.includes(":") ? noCommand() : command("user add", [name]), run: () => call(method.userAdd, { name, password }) },
  });
}

function grantRole(user: string, roles: string[]) {
  ask({
    title: t("Grant a role"),
    fields: { role: { label: t("Role"), options: [...new Set([...roles, "root"])].map((role) => [role, show(role)]) } },
    plan: ({ role }) => ({ command: command("user grant-role", [user, role]), run: () => call(method.userGrantRole, { user, role }) }),
  });
}

function addRole() {
  ask({
    title: t("Add a role"),
    fields: { name: { label: t("Name"), required: true } },
    plan: ({ name }) => ({ command: command("role add", [name]), run: () => call(method.roleAdd, { name }) }),
  });
}

const NO_END = Uint8Array.of(0);

function grantPermission(name: string, keyspaces: string[]) {
  ask({
    title: t("Grant a permission"),
    fields: {
      keyspace: { label: t("Keyspace"), options: keyspaces.map((keyspace) => [keyspace, keyspace]) },
      right: { label: t("Right"), options: rights() },
      key: { label: t("Key") },
      prefix: { label: t("All keys that begin with it"), type: "checkbox", initial: "on" },
    },
    plan: ({ keyspace, right, key, prefix }) => {
      const [start, end] = [key || !prefix ? parse(key) : NO_END, prefixEnd(parse(key))];
      const perm = {
        permType: Right[right.toUpperCase() as "READ"],
        key: start,
        rangeEnd: prefix ? (end.length > 0 ? end : NO_END) : undefined,
      };
      return {
        command: command("role grant-permission", [name, right, parse(key)], { prefix: !!prefix, keyspace }),
        run: () => call(method.roleGrantPermission, { name, perm }, { keyspace }),
      };
    },
  });
}

function Grant({ role, keyspace, permission: { key, rangeEnd, permType } }: { role: string; keyspace: string; permission: Permission }) {
  const [isOpen, isPrefix] = [show(rangeEnd) === show(NO_END), rangeEnd.length > 0 && show(rangeEnd) === show(prefixEnd(key))];
  const start = isOpen && show(key) === show(NO_END) ? new Uint8Array() : key;
  const end = isOpen || isPrefix || rangeEnd.length === 0 ? [] : [rangeEnd];
  const plan = () => ({
    command: command("role revoke-permission", [role, start, ...end], { prefix: isPrefix, "from-key": isOpen, keyspace }),
    run: () => call(method.roleRevokePermission, { role, key, rangeEnd }, { keyspace }),
  });
  return (
    <div class="grant">
      <span>
        <Badge>{rights()[permType]?.[1]}</Badge> {keyspace}: <Text of={start} />
        {isPrefix || start.length === 0 ? "*" : rangeEnd.length > 0 && <> … {end[0] && <Text of={end[0]} />}</>}
      </span>
      <Button onClick={() => ask({ title: t("Revoke the permission"), plan })}>{t("Revoke")}</Button>
    </div>
  );
}

function Tables({ users, roles, roleNames, keyspaces }: Awaited<ReturnType<typeof readAll>>) {
  const lost = t("Whoever depends on it loses access.");
  const roleOf = (name: string, role: string) => (
    <div key={role} class="grant">
      <Text of={role} />
      <Button
        onClick={() => confirm(t("Revoke the role"), "user revoke-role", [name, role], () => call(method.userRevokeRole, { name, role }))}
      >
        {t("Revoke")}
      </Button>
    </div>
  );
  return (
    <>
      <Card title={t("Users")} actions={<Button onClick={() => setPassword()}>{t("Add a user")}</Button>}>
        <Table
          rows={users}
          id={(it) => it.name}
          empty={t("No users. Authentication needs a user root with the role root.")}
          columns={[
            [t("Name"), (it) => <Text of={it.name} />],
            [t("Roles"), (it) => it.roles.map((role) => roleOf(it.name, role))],
            [
              t("Actions"),
              ({ name }) => (
                <>
                  <Button onClick={() => grantRole(name, roleNames)}>{t("Grant a role")}</Button>
                  <Button onClick={() => setPassword(name)}>{t("Password")}</Button>
                  <Button
                    kind="danger"
                    onClick={() => confirm(t("Delete the user"), "user delete", [name], () => call(method.userDelete, { name }), lost)}
                  >
                    {t("Delete")}
                  </Button>
                </>
              ),
              "buttons",
            ],
          ]}
        />
      </Card>
      <Card title={t("Roles")} actions={<Button onClick={addRole}>{t("Add a role")}</Button>}>
        <Table
          rows={roles}
          id={(it) => it.name}
          empty={t("No roles.")}
          columns={[
            [t("Name"), (it) => <Text of={it.name} />],
            [
              t("Permissions"),
              ({ name, grants }) =>
                name === "root" ? t("Everything") : grants.map((grant, n) => <Grant key={n} role={name} {...grant} />),
            ],
            [
              t("Actions"),
              ({ name: role }) => (
                <>
                  {role !== "root" && <Button onClick={() => grantPermission(role, keyspaces)}>{t("Grant a permission")}</Button>}
                  <Button
                    kind="danger"
                    onClick={() => confirm(t("Delete the role"), "role delete", [role], () => call(method.roleDelete, { role }), lost)}
                  >
                    {t("Delete")}
                  </Button>
                </>
              ),
              "buttons",
            ],
          ]}
        />
      </Card>
    </>
  );
}

function Switch() {
  if (!report.value) return null;
  if (report.value.authentication) {
    const title = t("Disable authentication");
    const warning = t("Everybody who reaches a member will be able to read and change everything.");
    return (
      <>
        <Badge tone="good">{t("Authentication is on")}</Badge>
        <Button kind="danger" onClick={() => confirm(title, "auth disable", [], () => call(method.authDisable, {}), warning)}>
          {title}
        </Button>
      </>
    );
  }
  const title = t("Enable authentication");
  const warning = t("Clients without a user will be refused.");
  return (
    <>
      <Badge tone="warn">{t("Authentication is off")}</Badge>
      <Button kind="primary" onClick={() => confirm(title, "auth enable", [], () => call(method.authEnable, {}), warning)}>
        {title}
      </Button>
    </>
  );
}

export function Access() {
  const filter = route.value.parameters.prefix ?? "";
  const query = useQuery(() => readAll(filter), [filter], 0);
  return (
    <Page title={t("Users and roles")} actions={query.data?.isRoot && <Switch />}>
      <Loaded query={query}>
        {(all) => (
          <>
            {(all.isCut || filter) && <Search label={t("Prefix")} value={filter} onSearch={(prefix) => go(here({ prefix }))} />}
            {all.isCut && (
              <p class="notice info">{t("Only the first {count} names are shown. Search for the others.", { count: SHOWN })}</p>
            )}
            {!all.isRoot && <p class="notice info">{t("You see your own user and roles. Changes need the role root.")}</p>}
            <fieldset class="stack" disabled={!all.isRoot}>
              <Tables {...all} />
            </fieldset>
          </>
        )}
      </Loaded>
    </Page>
  );
}
