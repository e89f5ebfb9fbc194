// The catalogue of services, with their instances and health checks.
import { useState } from "preact/hooks";
import { command } from "../api/command";
import { call, stream } from "../api/connection";
import { useQuery, useStream } from "../api/hooks";
import { Discovery, HealthStatus, type ServiceInstance } from "../gen/quorate/v1/discovery_pb";
import { t } from "../i18n/zh";
import { go, link, route } from "../route";
import { ask } from "../ui/change";
import { Badge, Button, Card, Loaded, Page, Table, Text } from "../ui/parts";

function Status({ status, count }: { status: HealthStatus; count?: number }) {
  if (status === HealthStatus.PASSING)
    return (
      <Badge tone="good">
        {count} {t("Passing")}
      </Badge>
    );
  if (status === HealthStatus.WARNING)
    return (
      <Badge tone="warn">
        {count} {t("Warning")}
      </Badge>
    );
  return (
    <Badge tone="bad">
      {count} {t("Critical")}
    </Badge>
  );
}

function register(initial?: string) {
  ask({
    title: t("Register an instance"),
    fields: {
      service: { label: t("Service"), initial, required: true },
      address: { label: t("Address"), hint: t("Empty means the address of the member.") },
      port: { label: t("Port"), type: "number", most: 65_535 },
      tags: { label: t("Tags, separated by spaces") },
      check: { label: t("Health check"), hint: "http://HOST:PORT/PATH, tcp://HOST:PORT, grpc://HOST:PORT" },
    },
    plan: ({ service, address, port, tags, check }) => {
      const request = { service, address, port: Number(port), tags: tags.match(/\S+/g) ?? [], checks: check ? [{ target: check }] : [] };
      return {
        command: command("service register", [service], { address, port, tag: request.tags, check }),
        run: () => call(Discovery.method.register, request).then(() => go(link("services", { name: service }))),
      };
    },
  });
}

function deregister({ id, node }: ServiceInstance) {
  ask({
    title: t("Remove the instance"),
    warning: t("Clients will not find {id} any more.", { id }),
    plan: () => ({ command: command("service deregister", [id], { node }), run: () => call(Discovery.method.deregister, { id, node }) }),
  });
}

function Instances({ service }: { service: string }) {
  const [instances, setInstances] = useState<ServiceInstance[]>();
  const error = useStream(async (signal, onMessage) => {
    for await (const { result } of stream(Discovery.method.watch, { query: { service, all: true } }, { signal })) {
      onMessage();
      setInstances(result?.instances);
    }
  }, []);
  const checks = (it: ServiceInstance) =>
    it.checks.map(({ id, status, output }) => (
      <div key={id}>
        <Status status={status} /> <Text of={id} />{" "}
        <small>
          <Text of={output} most={200} />
        </small>
      </div>
    ));
  return (
    <Card title={t("Instances of {service}", { service })}>
      <Loaded query={{ data: instances, error }}>
        {(rows) => (
          <Table
            rows={rows}
            id={(it) => [it.node, it.id]}
            empty={t("No instances.")}
            columns={[
              [t("Instance"), (it) => <Text of={it.id} />],
              [t("Address"), (it) => <Text of={`${it.address}:${it.port}`} />],
              [t("Member"), (it) => it.node],
              [t("Health"), (it) => (it.checks.length > 0 ? checks(it) : <Status status={it.status} />)],
              [t("Tags"), (it) => <Text of={[...it.tags, ...Object.entries(it.meta).map((pair) => pair.join("="))].join(" ")} />],
              [
                t("Actions"),
                (it) => (
                  <Button kind="danger" onClick={() => deregister(it)}>
                    {t("Remove")}
                  </Button>
                ),
                "buttons",
              ],
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}

export function Services() {
  const chosen = route.value.parameters.name;
  const query = useQuery(() => call(Discovery.method.list, {}), []);
  const about = t("Clients find the healthy instances through DNS, Consul's API or the native API.");
  return (
    <Page
      title={t("Services")}
      about={about}
      actions={
        <Button kind="primary" onClick={() => register(chosen)}>
          {t("Register an instance")}
        </Button>
      }
    >
      <div class="card">
        <Loaded query={query}>
          {({ services }) => (
            <Table
              rows={services}
              isChosen={(it) => it.name === chosen}
              empty={t("No services are registered.")}
              columns={[
                [
                  t("Service"),
                  ({ name }) => (
                    <a href={link("services", { name })}>
                      <Text of={name} />
                    </a>
                  ),
                ],
                [
                  t("Instances"),
                  (it) => (
                    <>
                      {it.passing > 0 && <Status status={HealthStatus.PASSING} count={it.passing} />}
                      {it.warning > 0 && <Status status={HealthStatus.WARNING} count={it.warning} />}
                      {it.critical > 0 && <Status status={HealthStatus.CRITICAL} count={it.critical} />}
                      {it.protected && <Badge tone="warn">{t("Serving the last known instances")}</Badge>}
                    </>
                  ),
                ],
                [t("Tags"), (it) => <Text of={it.tags.join(" ")} />],
              ]}
            />
          )}
        </Loaded>
      </div>
      {chosen && <Instances key={chosen} service={chosen} />}
    </Page>
  );
}
