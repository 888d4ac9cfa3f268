import * as client from "openid-client";
import { MusterError } from "../../model/errors.ts";
import type { RealmAccount } from "../../model/logins/identities.ts";
import { monotonicMs } from "../../platform/clock.ts";
import { connectionProblem, oneLine } from "../../platform/connection-problems.ts";
import { fetchTrusting } from "./https-fetch.ts";
import { AUTHORITY_OPTION, failure, refusal } from "./realm.ts";
import type { OpenRealm } from "./realm.ts";

/** OpenID Connect: the code flow with PKCE, state and nonce. All functions throw MUSTER_REALM_FAILED. */

const LIMIT_S = 10;
const DISCOVERY_KEPT_MS = 60_000;
/** Anyone can begin a login, so a provider that fails is not asked for each. */
const FAILURE_KEPT_MS = 2_000;
const USUAL_SCOPES = ["profile", "email", "groups", "offline_access"];
const GROUPS_SHOWN = 10;
/** The statuses of OAuth's errors (RFC 6749, section 5.2, and RFC 6750, section 3.1). */
const REFUSING = [400, 401, 403];
const TEMPORARY = ["server_error", "temporarily_unavailable"];

type Claims = Readonly<Record<string, unknown>>;
type Tokens = client.TokenEndpointResponse & client.TokenEndpointResponseHelpers;

/** The state of a login, which the browser keeps in encrypted form while it is at the provider. */
export interface Flow {
  readonly redirectUri: string;
  readonly state: string;
  readonly nonce: string;
  readonly verifier: string;
}

/** By the settings of their realm. */
const providers = new Map<string, Promise<client.Configuration>>();
const expiries = new Map<string, number>();

/** @returns the page of the provider to which the browser goes */
export async function begin(realm: OpenRealm, redirectUri: string): Promise<{ url: string; flow: Flow }> {
  const provider = await providerOf(realm);
  const state = client.randomState();
  const nonce = client.randomNonce();
  const verifier = client.randomPKCECodeVerifier();
  const scope = scopesOf(realm, provider);
  const url = client.buildAuthorizationUrl(provider, {
    redirect_uri: redirectUri,
    scope,
    ...(needsConsent(scope, provider) && { prompt: "consent" }),
    state,
    nonce,
    code_challenge: await client.calculatePKCECodeChallenge(verifier),
    code_challenge_method: "S256",
  });
  return { url: url.href, flow: { redirectUri, state, nonce, verifier } };
}

/** @param query with which the provider has sent the browser back @throws MusterError MUSTER_LOGIN_REFUSED */
export async function finish(realm: OpenRealm, flow: Flow, query: string): Promise<RealmAccount> {
  const provider = await providerOf(realm);
  const url = Object.assign(new URL(flow.redirectUri), { search: query });
  const checks = { expectedState: flow.state, expectedNonce: flow.nonce, pkceCodeVerifier: flow.verifier };
  try {
    const tokens = await client.authorizationCodeGrant(provider, url, checks);
    const { account, all } = await accountOf(realm, provider, tokens, tokens.claims()!.sub);
    if (account.groups.length > 0) return account;
    const claim = `the claim '${realm.groupsClaim ?? "groups"}'`;
    const has = all.length === 0 ? "is missing or empty" : `has only ${oneLine(all.slice(0, GROUPS_SHOWN).join(", "))}`;
    throw refusal(`no group has rights: ${claim} ${has}`, account.name);
  } catch (error) {
    if (error instanceof MusterError) throw error;
    throw isOutage(error) ? failure(realm, problemOf(error)) : refusal(problemOf(error));
  }
}

/** The account as it is now. @throws MusterError MUSTER_LOGIN_REFUSED if the provider has revoked it */
export async function confirm(realm: OpenRealm, { subject, name, refreshToken }: RealmAccount): Promise<RealmAccount> {
  const provider = await providerOf(realm);
  try {
    const tokens = await client.refreshTokenGrant(provider, refreshToken!);
    const { account } = await accountOf(realm, provider, tokens, subject);
    return { ...account, name, refreshToken: account.refreshToken ?? refreshToken };
  } catch (error) {
    if (error instanceof MusterError) throw error;
    // A token that is not valid here is no verdict on the user.
    throw isOAuthRefusal(error) ? refusal(problemOf(error), name) : failure(realm, problemOf(error));
  }
}

/** Checks the issuer and the client. @param report gets a sentence for each step that works */
export async function examine(realm: OpenRealm, report: (text: string) => void): Promise<void> {
  const provider = await discover(realm);
  report(`${realm.url} is an OpenID provider. Logins request the scopes: ${scopesOf(realm, provider)}.`);
  // A provider checks the client before it checks the code.
  const parameters = { code: "test", code_verifier: client.randomPKCECodeVerifier(), redirect_uri: realm.url! };
  const error = await client.genericGrantRequest(provider, "authorization_code", parameters).catch((one) => one);
  const status = statusOf(error) ?? 0;
  if (isOutage(error) && !REFUSING.includes(status)) throw failure(realm, problemOf(error));
  const { error: code = "" } = error as Partial<client.ResponseBodyError>;
  if (status === 401 || code === "invalid_client")
    throw failure(realm, `the provider refuses the client '${realm.clientId}'. Check --client-id and --password-file`);
  // Glewlwyd gives this answer for a wrong secret, and also for the redirect address of this test.
  if (code === "unauthorized_client")
    report(`Only a login shows whether it accepts the client '${realm.clientId}': ${problemOf(error)}.`);
  else report(`It does not refuse the client '${realm.clientId}'.`);
}

function providerOf(realm: OpenRealm): Promise<client.Configuration> {
  for (const [one, untilMs] of expiries)
    if (untilMs < monotonicMs()) void (providers.delete(one), expiries.delete(one));
  const key = JSON.stringify([realm.name, realm.url, realm.clientId, realm.password, realm.authority]);
  if (!providers.has(key)) {
    const keepFor = (ms: number) => (): unknown => expiries.set(key, monotonicMs() + ms);
    const found = discover(realm);
    found.then(keepFor(DISCOVERY_KEPT_MS), keepFor(FAILURE_KEPT_MS));
    providers.set(key, found);
  }
  return providers.get(key)!;
}

async function discover(realm: OpenRealm, url = realm.url!): Promise<client.Configuration> {
  const { clientId, password, authority } = realm;
  // Providers disagree on how Basic encodes special characters, so the body is preferred.
  const authenticate: client.ClientAuth = (server, ...rest) => {
    const mayPost = server.token_endpoint_auth_methods_supported?.includes("client_secret_post") === true;
    const method = password === undefined ? client.None : mayPost ? client.ClientSecretPost : client.ClientSecretBasic;
    return method(password)(server, ...rest);
  };
  try {
    return await client.discovery(new URL(url), clientId!, undefined, authenticate, {
      [client.customFetch]: fetchTrusting(authority),
      timeout: LIMIT_S,
      // Checks the signatures of ID tokens.
      execute: [client.enableNonRepudiationChecks],
    });
  } catch (error) {
    const { body, attribute } = ((error as Error).cause ?? {}) as { body?: Claims; attribute?: string };
    const issuer = attribute === "issuer" ? String(body?.["issuer"]) : null;
    // Providers differ in a slash at the end. Tokens are then checked against the provider's own spelling.
    if (url === realm.url && issuer !== url && (issuer === `${url}/` || `${issuer}/` === url))
      return discover(realm, issuer!);
    const other = issuer !== null && `its issuer is ${oneLine(issuer)}. Give that as --url`;
    throw failure(realm, `${url}: ${other || problemOf(error)}`);
  }
}

function scopesOf({ scopes }: OpenRealm, provider: client.Configuration): string {
  const { scopes_supported: supported = ["profile", "email"] } = provider.serverMetadata();
  const wanted = scopes?.split(/[\s,]+/) ?? USUAL_SCOPES.filter((one) => supported.includes(one));
  return [...new Set(["openid", ...wanted])].join(" ").trim();
}

/**
 * Without the prompt, a provider ignores `offline_access` (OpenID Connect Core, section 11). Entra ID does not, and
 * with the prompt it stops each user whose organization leaves consent to administrators. It is known by a claim of its
 * own.
 */
function needsConsent(scope: string, provider: client.Configuration): boolean {
  const isEntra = provider.serverMetadata().claims_supported?.includes("cloud_instance_name") === true;
  return scope.split(" ").includes("offline_access") && !isEntra;
}

/** Some providers put the groups into the ID token, and others send them only as user information. */
async function accountOf(realm: OpenRealm, provider: client.Configuration, tokens: Tokens, subject: string) {
  const { groupsClaim = "groups" } = realm;
  let claims: Claims = tokens.claims() ?? { sub: subject };
  if (claims["sub"] !== subject) throw refusal("the provider answers for another user");
  if (claimOf(claims, groupsClaim) === undefined && provider.serverMetadata().userinfo_endpoint !== undefined)
    claims = { ...claims, ...(await client.fetchUserInfo(provider, tokens.access_token, subject)) };
  // Users can often enter any address.
  const isUnverified = groupsClaim === "email" && claims["email_verified"] !== true;
  const all = isUnverified ? [] : [claimOf(claims, groupsClaim)].flat().filter((one) => typeof one === "string");
  const name = [claims["preferred_username"], claims["email"]].find((one) => typeof one === "string") ?? subject;
  if (all.length === 0 && (claims["_claim_names"] as Claims | undefined)?.[groupsClaim] !== undefined)
    throw refusal(
      `the provider sends a reference instead of the claim '${groupsClaim}', as Entra ID does for a user with too ` +
        "many groups. Let it send only the groups that are assigned to the application",
      name,
    );
  const groups = realm.groups.filter((one) => all.includes(one));
  return { account: { subject, name, groups, refreshToken: tokens.refresh_token }, all };
}

/** The name of a claim can have dots of its own, as a URL does. */
function claimOf(claims: Claims, path: string): unknown {
  return claims[path] ?? path.split(".").reduce<unknown>((part, name) => (part as Claims | null)?.[name], claims);
}

/** Only an OAuth error is the provider's verdict. Any other answer may be that of a proxy in front of it. */
function isOAuthRefusal(error: unknown): boolean {
  if (error instanceof client.AuthorizationResponseError) return !TEMPORARY.includes(error.error);
  if (error instanceof client.ResponseBodyError)
    return REFUSING.includes(error.status) && !TEMPORARY.includes(error.error);
  return (
    error instanceof client.WWWAuthenticateChallengeError &&
    REFUSING.includes(error.status) &&
    error.cause.some(({ parameters }) => parameters.error !== undefined)
  );
}

/** The provider has given neither a verdict nor a token. */
function isOutage(error: unknown): boolean {
  const { code = "" } = error as { code?: string };
  if (statusOf(error) !== undefined || error instanceof client.AuthorizationResponseError)
    return !isOAuthRefusal(error);
  return /^OAUTH_(TIMEOUT|ABORT)$/.test(code) || isOfConnection(error);
}

function statusOf(error: unknown): number | undefined {
  const { status, cause } = error as { status?: number; cause?: { status?: number } };
  return status ?? cause?.status;
}

/** The library wraps what the connection throws, and gives it no code of its own. */
function isOfConnection(error: unknown): boolean {
  return error instanceof client.ClientError && error.code === undefined && error.cause instanceof Error;
}

function problemOf(error: unknown): string {
  const { error: code, error_description: description, cause, message } = error as client.ResponseBodyError;
  if (typeof code === "string") return `the provider answers ${oneLine(`${code} (${description ?? "no reason"})`)}`;
  if (cause instanceof Response) return `the provider answers with status ${cause.status}, and not as OpenID requires`;
  if (isOfConnection(error) && (cause as unknown as Error).name === "AbortError")
    return `it did not answer within ${LIMIT_S} s`;
  const problem = cause instanceof Error ? connectionProblem(cause, AUTHORITY_OPTION) : oneLine(message);
  const isOfTime = (error as client.ClientError).code === "OAUTH_JWT_TIMESTAMP_CHECK_FAILED";
  return isOfTime ? `${problem}. Compare the clocks of this node and the provider` : problem;
}
