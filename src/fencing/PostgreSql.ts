/**
 * Fencing for PostgreSQL: a table of the highest token for each resource, and a function to call first in every
 * transaction that changes a protected resource.
 *
 * The function locks the resource's row until the transaction ends. A transaction with a newer token therefore waits
 * for a running transaction with an older token, and sees its changes.
 */

/**
 * The SQLSTATE with which the fence rejects a stale token.
 *
 * @example
 * ```ts
 * import { postgresqlStaleToken } from "holdfast/fencing"
 *
 * // The `pg` driver reports the SQLSTATE in `code`.
 * const hasLostItsLock = (error: { readonly code?: string }): boolean => error.code === postgresqlStaleToken
 * console.log(hasLostItsLock({ code: "HF001" }))
 * ```
 */
export const postgresqlStaleToken = "HF001"

/**
 * The SQL that installs the fence. It is idempotent. Call the installed function like this:
 *
 * ```sql
 * BEGIN;
 * SELECT holdfast_fence('account-42', 33);  -- fails with SQLSTATE HF001 if a token above 33 has been seen
 * UPDATE account SET balance = balance + 10 WHERE id = 42;
 * COMMIT;
 * ```
 *
 * **Gotchas**
 *
 * Call the function before you read the data that you are about to change: anything read earlier in the transaction may
 * be stale by the time it returns. It fences only exclusive locks, because the holders of a shared lock or a semaphore
 * are all valid at once, whatever their tokens.
 *
 * At REPEATABLE READ and SERIALIZABLE, a transaction that had to wait fails with SQLSTATE 40001 and must be retried
 * from the start, as is usual at these levels. Roles other than the one that installed the fence need
 * `GRANT SELECT, INSERT, UPDATE ON holdfast_fences`.
 *
 * @example
 * ```ts
 * import { postgresqlFence } from "holdfast/fencing"
 *
 * console.log(postgresqlFence) // node print-fence.js | psql
 * ```
 */
export const postgresqlFence = `\
DO $install$
BEGIN
-- Serialize installations: PostgreSQL fails if two sessions create or replace the same object at once.
PERFORM pg_advisory_xact_lock(hashtext('holdfast_fences'));

CREATE TABLE IF NOT EXISTS holdfast_fences (
  resource text PRIMARY KEY,
  token bigint NOT NULL CHECK (token > 0)
) WITH (fillfactor = 50); -- room to update a row in place

CREATE OR REPLACE FUNCTION holdfast_fence(fenced_resource text, fencing_token bigint) RETURNS void
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
DECLARE
  highest bigint;
BEGIN
  IF fenced_resource IS NULL OR fencing_token IS NULL THEN
    RAISE EXCEPTION 'holdfast_fence needs a resource and a token' USING ERRCODE = 'null_value_not_allowed';
  END IF;
  INSERT INTO holdfast_fences AS fence (resource, token) VALUES (fenced_resource, fencing_token)
    ON CONFLICT (resource) DO UPDATE SET token = EXCLUDED.token WHERE fence.token <= EXCLUDED.token;
  IF NOT FOUND THEN
    SELECT token INTO highest FROM holdfast_fences WHERE resource = fenced_resource;
    RAISE EXCEPTION 'token % of % is out of date: % has been seen', fencing_token, fenced_resource, highest
      USING ERRCODE = '${postgresqlStaleToken}',
        HINT = 'The lock was lost, or the cluster was re-created and its tokens have restarted.';
  END IF;
END
$$;
END
$install$;
`
