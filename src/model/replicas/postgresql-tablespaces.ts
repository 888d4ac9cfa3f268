/**
 * A tablespace is a directory outside the data that a role takes care of. A replica that lacks it dies when it replays
 * CREATE TABLESPACE, a role on a disk may leave it behind, and pg_basebackup cannot write it to a stream. So Muster
 * prevents new ones, and reports those from before.
 */

/** Lower oids belong to the two that are built in. */
export const HAS_TABLESPACES = "exists (select from pg_tablespace where oid >= 16384)";

/** A sentence without its full stop. */
export const TABLESPACE_REMEDY =
  "For each, run ALTER TABLE ALL IN TABLESPACE name SET TABLESPACE pg_default in every database, " +
  "the same for INDEX and MATERIALIZED VIEW, and then DROP TABLESPACE name";
