// The routes of gateways with their instances, and what each gateway reports about them.
import { decode, encode, prefixEnd } from "../api/bytes";
import { CallError, Code, call } from "../api/connection";
import { useQuery } from "../api/hooks";
import { KV } from "../gen/etcdserverpb/kv_pb";
import { Config } from "../gen/quorate/v1/config_pb";
import { Discovery } from "../gen/quorate/v1/discovery_pb";
import { t } from "../i18n/zh";
import { go, link, route } from "../route";
import { Badge, Card, Loaded, Page, Search, Table, Text } from "../ui/parts";

/** Anybody with the right to write may have stored routes and reports, so nothing about their shape is assumed. */
const fields = (value: unknown): Record<string, unknown> => (value && typeof value === "object" ? { ...value } : {});
const texts = (value: unknown) => [value ?? []].flat().map((it) => (typeof it === "string" ? it : JSON.stringify(it)));

function parsed(text = "") {
  try {
    return fields(JSON.parse(text));
  } catch {
    return {};
  }
}

/** The addresses of a target, such as `canary.web` or `10.0.0.1:80,10.0.0.2:80`. */
async function addresses(target: string): Promise<string[]> {
  if (target.includes(":")) return target.split(",").map((it) => it.trim());
  const dot = target.lastIndexOf(".");
  const { instances } = await call(Discovery.method.resolve, { service: target.slice(dot + 1), tag: target.slice(0, Math.max(dot, 0)) });
  return instances.map(({ address, port }) => (address.includes(":") ? `[${address}]:${port}` : `${address}:${port}`));
}

async function load(app: string) {
  const prefix = encode(`/quorate/gateways/${app}/`);
  const none = (error: unknown) => (error instanceof CallError && error.code === Code.NotFound ? { entries: [] } : Promise.reject(error));
  const [{ entries }, { kvs }] = await Promise.all([
    call(Config.method.get, { app }).catch(none),
    call(KV.method.range, { key: prefix, rangeEnd: prefixEnd(prefix), limit: 200n }),
  ]);
  const routes = entries.map(({ key, value }) => ({ name: key, settings: parsed(value) }));
  const gateways = kvs.map(({ key, value }) => ({ name: key.slice(prefix.length), report: parsed(decode(value)) }));
  return { routes, gateways };
}

type Data = Awaited<ReturnType<typeof load>>;
const troubles = ({ report }: Data["gateways"][0], name: string) => fields(fields(report.routes)[name]);

function Instances({ name, targets, gateways }: { name: string; targets: string[]; gateways: Data["gateways"] }) {
  const each = async (target: string) => (await addresses(target.replace(/=.*/, ""))).map((address) => ({ target, address }));
  const query = useQuery(async () => (await Promise.all(targets.map(each))).flat(), targets);
  const states = (address: string) => {
    const conditions = gateways.map((it) => fields(troubles(it, name).instances)[address] ?? "healthy");
    const labels = [
      ["healthy", "good", t("Healthy")],
      ["starting", "info", t("Starting slowly")],
      ["slowing", "warn", t("Slowing down")],
      ["ejected", "bad", t("Ejected")],
    ] as const;
    return labels.map(([condition, tone, label]) => {
      const count = conditions.filter((it) => it === condition).length;
      return count > 0 && <Badge tone={tone}>{t("{label} at {count} of {all}", { label, count, all: gateways.length })}</Badge>;
    });
  };
  return (
    <Card title={t("Instances of {service}", { service: name })}>
      <Loaded query={query}>
        {(rows) => (
          <Table
            rows={rows}
            empty={t("No instances.")}
            columns={[
              [t("Target"), (it) => <Text of={it.target} />],
              [t("Address"), (it) => <Text of={it.address} />],
              [t("Gateways"), (it) => states(it.address)],
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}

function Routes({ app, routes, gateways }: Data & { app: string }) {
  const chosen = routes.find(({ name }) => name === route.value.parameters.name);
  const breakers = (name: string) => {
    const count = gateways.filter((it) => texts(troubles(it, name).open).length > 0).length;
    return count > 0 && <Badge tone="bad">{t("{label} at {count} of {all}", { label: t("Open"), count, all: gateways.length })}</Badge>;
  };
  const hitRate = (name: string) => {
    const rates = gateways.map(({ report }) => fields(report.hit_rates)[name]).filter((it) => typeof it === "number");
    return rates.length > 0 && `${Math.round(rates.reduce((sum, rate) => sum + rate) / rates.length)} %`;
  };
  const shown = (settings: Record<string, unknown>, key: string) => <Text of={texts(settings[key]).join(" ") || "*"} />;
  return (
    <>
      <div class="card">
        <Table
          rows={routes}
          isChosen={(it) => it === chosen}
          empty={t("There are no routes. Add one with quorate route add.")}
          columns={[
            [
              t("Route"),
              ({ name }) => (
                <a href={link("gateways", { app, name })}>
                  <Text of={name} />
                </a>
              ),
            ],
            [t("Host"), (it) => shown(it.settings, "host")],
            [t("Path"), (it) => shown(it.settings, "path")],
            [t("Target"), (it) => (it.settings.to ? shown(it.settings, "to") : <Badge tone="bad">{t("Invalid route")}</Badge>)],
            [t("Breaker"), (it) => breakers(it.name) || ("breaker" in it.settings && <Badge tone="good">{t("Closed")}</Badge>)],
            [t("Hit rate"), (it) => hitRate(it.name), "number"],
          ]}
        />
      </div>
      {chosen && <Instances name={chosen.name} targets={texts(chosen.settings.to)} gateways={gateways} />}
      <Card title={t("Running gateways")}>
        <Table rows={gateways} empty={t("No gateway is running.")} columns={[[t("Address"), (it) => <Text of={it.name} />]]} />
      </Card>
    </>
  );
}

export function Gateways() {
  const app = route.value.parameters.app || "gateway";
  const query = useQuery(() => load(app), [app], 2000);
  const choice = <Search label={t("The app with the routes")} value={app} onSearch={(app) => go(link("gateways", { app }))} />;
  return (
    <Page title={t("Gateways")} about={t("Routes, their instances, and what the gateways have seen of them.")} actions={choice}>
      <Loaded query={query}>{(data) => <Routes app={app} {...data} />}</Loaded>
    </Page>
  );
}
