/**
 * What pg_upgrade loses of a database's own replication. Before version 17, a subscription arrives disabled, and
 * without its tables and position. If it were enabled then, it would confirm and discard all changes. The origins of
 * other programs are lost from every version.
 *
 * The queries run on the old server, and return the statements for the new one. Those write to the catalogs directly,
 * which fires no event trigger: the files of tables may be links to the old data.
 */

/** The tables whose first copy is not finished. Their slots on the publisher are named after the old database. */
export const UNSYNCED_TABLES = "select srrelid::regclass from pg_subscription_rel where srsubstate not in ('i', 'r')";

export const SUBSCRIBING_DATABASES =
  "select datname from pg_database where oid in (select subdbid from pg_subscription)";

/** For the present database. Tables keep their oids in an upgrade, but subscriptions do not. */
export const SAVE_SUBSCRIPTIONS = `with own as (
  select oid, subenabled, to_jsonb(one) ->> 'subskiplsn' as skip,
    format('(select oid from pg_subscription where subname = %L and subdbid = %s)', subname,
      '(select oid from pg_database where datname = current_database())') as id
  from pg_subscription as one where subdbid = (select oid from pg_database where datname = current_database()))
select format('insert into pg_subscription_rel select %1$s, %2$s, %3$L, %4$L where not exists
    (select from pg_subscription_rel where srsubid = %1$s and srrelid = %2$s);', id, srrelid, srsubstate, srsublsn)
  from own join pg_subscription_rel on srsubid = own.oid
union all select format('select pg_replication_origin_advance(%L || %s, %L);', 'pg_', id, remote_lsn)
  from own join pg_replication_origin_status on external_id = 'pg_' || own.oid
union all select format('update pg_subscription set subskiplsn = %L where oid = %s;', skip, id)
  from own where skip <> '0/0'
union all select format('update pg_subscription set subenabled = true where oid = %s;', id) from own where subenabled`;

/** Those of subscriptions begin with "pg_". */
export const SAVE_ORIGINS = `select format('select pg_replication_origin_create(%L);', roname) ||
    case when remote_lsn is null then ''
      else format('select pg_replication_origin_advance(%L, %L);', roname, remote_lsn) end
  from pg_replication_origin left join pg_replication_origin_status on local_id = roident
  where roname !~ '^pg_' order by roident`;
