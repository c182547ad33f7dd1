import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";

export interface Comment {
  body: string;
  readonly isBot: boolean;
}

interface Failure {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
}

/** The comments of pull request 7, served as by the API of GitHub or GitLab, and the variables of a job for it. */
export async function serveComments(
  platform: "GitHub" | "GitLab",
  comments: Comment[] = [],
  firstResponses: Failure[] = [],
) {
  const [list, edit] =
    platform === "GitHub"
      ? ["/repos/o/r/issues/7/comments", "PATCH /repos/o/r/issues/comments/"]
      : ["/projects/1/merge_requests/7/notes", "PUT /projects/1/merge_requests/7/notes/"];
  const respond = (route: string, query: URLSearchParams, sent: string): object | undefined => {
    const { body } = JSON.parse(sent || "{}") as Comment;
    if (route === "GET /user") return { id: 1 };
    if (route === `POST ${list}`) return { id: comments.push({ body, isBot: true }) - 1 };
    if (route.startsWith(edit))
      return Object.assign(comments[Number(route.slice(edit.length))] ?? {}, { body });
    if (route !== `GET ${list}`) return undefined;
    const [size, page] = [Number(query.get("per_page")), Number(query.get("page"))];
    return comments
      .map(({ body, isBot }, id) => ({
        id,
        body,
        user: { login: isBot ? "github-actions[bot]" : "someone" },
        author: { id: isBot ? 1 : 2 },
      }))
      .slice((page - 1) * size, page * size);
  };
  const server = createServer((request, response) => {
    void text(request).then((sent) => {
      const failure = firstResponses.shift();
      if (failure !== undefined) {
        response.writeHead(failure.status, failure.headers).end();
        return;
      }
      const { pathname, searchParams } = new URL(request.url ?? "", "http://localhost");
      const result =
        request.headers.authorization === "Bearer token"
          ? respond(`${request.method} ${pathname}`, searchParams, sent)
          : undefined;
      response.writeHead(result === undefined ? 404 : 200).end(JSON.stringify(result));
    });
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const env: NodeJS.ProcessEnv =
    platform === "GitHub"
      ? {
          GITHUB_API_URL: url,
          GITHUB_REPOSITORY: "o/r",
          PULL_REQUEST: "7",
          GITHUB_TOKEN: "token",
          GITLAB_CI: "",
        }
      : {
          CI_API_V4_URL: url,
          CI_PROJECT_ID: "1",
          CI_MERGE_REQUEST_IID: "7",
          GITLAB_TOKEN: "token",
          GITLAB_CI: "true",
        };
  return { comments, env, close: () => server.close() };
}
