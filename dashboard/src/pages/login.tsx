import { useEffect, useRef, useState } from "preact/hooks";
import { report } from "../api/cluster";
import { call, needsLogin, token, user } from "../api/connection";
import { asError } from "../api/hooks";
import { Auth } from "../gen/etcdserverpb/auth_pb";
import { t } from "../i18n/zh";
import { forgetLastChange } from "../ui/change";
import { Problem } from "../ui/parts";

export function logOut() {
  [token.value, user.value, report.value] = ["", "", undefined];
  forgetLastChange();
}

export function Login() {
  const [error, setError] = useState<Error>();
  const first = useRef<HTMLInputElement>(null);
  useEffect(() => first.current?.focus(), []);
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    const [name, password] = [String(form.get("name")), String(form.get("password"))];
    try {
      const answer = await call(Auth.method.authenticate, { name, password });
      [token.value, user.value, needsLogin.value] = [answer.token, name, false];
    } catch (thrown) {
      if (/authentication is not enabled/.test(asError(thrown).message)) [token.value, user.value, needsLogin.value] = ["", "", false];
      else setError(asError(thrown));
    }
  };
  return (
    <form class="card login" onSubmit={submit}>
      <h1>{t("Log in")}</h1>
      {token.value && (
        <p class="muted">
          {t("Your token is no longer valid. Tokens expire, and every change of users or roles ends all JSON Web Tokens.")}
        </p>
      )}
      <label class="field">
        {t("User")}
        <input ref={first} type="text" name="name" autocomplete="username" defaultValue={user.value} required />
      </label>
      <label class="field">
        {t("Password")}
        <input type="password" name="password" autocomplete="current-password" required />
      </label>
      <Problem error={error} />
      <button type="submit" class="primary">
        {t("Log in")}
      </button>
    </form>
  );
}
