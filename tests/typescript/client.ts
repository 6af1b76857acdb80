// Uses the program of tests/cli/declared_tables.cpp through the types that openapi-typescript has made of its description.
import createClient from "openapi-fetch";
import type { components, paths } from "./api.js";

type Text = components["schemas"]["Text"];
type Part = components["schemas"]["table_things_node"];

function names(part: Part): Text[] {
  return [part.name, ...part.parts.flatMap(names)];
}

export async function run(baseUrl: string, token: string) {
  const api = createClient<paths>({ baseUrl, headers: { Authorization: `Bearer ${token}` } });
  const params = { query: { typed: true } } as const;

  const saved = await api.POST("/commands/save", { body: [7, { email: "007", city: "Oslo", tags: ["new"] }] });
  const moved = await api.POST("/commands/relocate", { body: { user: 7, city: "Rome" } });
  const city: Text | undefined = moved.data?.result.city;
  const refused = await api.POST("/commands/buy", { body: [3] });

  const asked = await api.POST("/queries/users_in", { body: ["Rome"] });
  const index: number | undefined = asked.data?.index;
  const caller = await api.POST("/queries/caller");

  const listed = await api.GET("/tables/users", { params: { query: { typed: true, index: "by_city", key: "Rome" } } });
  const thing = await api.GET("/tables/things/{key}", { params: { ...params, path: { key: '[1,"hall"]' } } });

  return {
    saved: saved.data,
    city,
    refused: [refused.response.status, refused.error?.name],
    emails: asked.data?.result.map((user) => user.email),
    hasIndex: index !== undefined && index > 0,
    caller: caller.data?.result,
    rows: listed.data?.rows.map((row): [number, Text[]] => [row.key, row.value.tags]),
    parts: thing.data && names(thing.data.value.part),
  };
}
