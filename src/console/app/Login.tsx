import { useState } from "preact/hooks";
import { Refusal } from "../data/api.ts";
import { logIn } from "../data/session.ts";
import { CommandLine } from "../parts/CommandLine.tsx";
import { Brand } from "./Brand.tsx";

/** With a user's token. Root on a node gets a link instead. */
export function Login() {
  const [problem, setProblem] = useState<Refusal | null>(null);
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const token = new FormData(event.currentTarget as HTMLFormElement).get("token");
    try {
      await logIn(String(token).trim());
    } catch (error) {
      setProblem(error as Refusal);
    }
  };
  return (
    <main class="login card">
      <h1>
        <Brand />
      </h1>
      <form onSubmit={(event) => void submit(event)}>
        <label htmlFor="token">Your token</label>
        <input id="token" name="token" type="password" autocomplete="current-password" required />
        <button type="submit" class="primary">
          Log in
        </button>
        {problem !== null && (
          <p class="refusal" role="alert">
            {problem.message}
          </p>
        )}
      </form>
      <p class="quiet">An administrator can create one under Access, or with:</p>
      <CommandLine line="muster user token NAME" />
      <p class="quiet">Or run this on a node to get a login link:</p>
      <CommandLine line="muster console" />
    </main>
  );
}
