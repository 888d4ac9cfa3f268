/*
 * Frozen programs (docs/safety.md, "Frozen programs"): an owner with one program, and the majority that may take it over.
 *
 * The program never runs while its successor does.
 *
 * Bounds: one program, up to `END` steps of time, and any number of cuts in them.
 *
 * Abstracted:
 * - Clocks tick together (the quotient of rates is arithmetic, with unit tests). An echo and its evidence are one step (lease.pml).
 * - The monitor or the lease thread may hang, but not both. The one that runs acts within one step of time: the freeze budget.
 * - The owner may be of an earlier release, which does not freeze and promises nothing.
 *
 * Each BUG_ leaves one rule out; the checker must find each.
 */
#define FREEZE 2
#define PERMIT 5
#define BUDGET 1
#define END 10

mtype = { running, frozen, dead };
mtype program = running;

byte now = 0;
/* The newest tick with evidence: as the lease thread knows it, and as the monitor does. The first is also `lastEcho`. */
byte evidenced = 0;
byte permitted = 0;

bool freezes, hasPromised, isLeftOut, knowsItIsLeftOut, hasSuccessor, monitorHangs, threadHangs;

#define monitorIsDue (!monitorHangs && freezes && program == running && now >= permitted + FREEZE)
#ifdef BUG_ONLY_THE_MONITOR_FREEZES
#define threadIsDue 0
#else
#define threadIsDue (!threadHangs && freezes && program == running && now >= evidenced + FREEZE)
#endif
/* A monitor that hangs is killed by its service, and its guard kills the program. */
#define killIsDue (program != dead && now >= permitted + PERMIT)

#ifdef BUG_SHORT_WAIT_WITHOUT_A_PROMISE
#define wait FREEZE
#else
#define wait (hasPromised -> FREEZE : PERMIT)
#endif

inline thaw() {
  if :: program == frozen -> assert(!hasSuccessor); program = running :: else -> skip fi
}

active proctype world()
{
  if :: freezes = 1 :: skip fi;
end:
  do
  :: atomic { now < END && !monitorIsDue && !threadIsDue && !killIsDue -> now++ }
  :: atomic { !monitorHangs && !threadHangs -> if :: monitorHangs = 1 :: threadHangs = 1 fi }
  :: atomic { monitorHangs -> monitorHangs = 0 }

  /* ---- the majority ---- */
  :: atomic { freezes && !isLeftOut && !hasPromised -> hasPromised = 1 }
  :: atomic { !isLeftOut && !threadHangs && evidenced < now -> evidenced = now }
  :: atomic { !isLeftOut -> isLeftOut = 1 }
  :: atomic { isLeftOut && !hasSuccessor && now >= evidenced + wait + BUDGET -> assert(program != running); hasSuccessor = 1 }

  /* ---- the owner ---- */
  :: atomic { monitorIsDue || threadIsDue -> program = frozen }
  /* A permit may have been on its way for any time. */
  :: atomic {
       !monitorHangs && permitted < evidenced -> permitted = evidenced;
#ifdef BUG_ANY_PERMIT_THAWS
       thaw()
#else
       if :: now < permitted + FREEZE -> thaw() :: else -> skip fi
#endif
     }
  :: atomic { isLeftOut && !knowsItIsLeftOut -> knowsItIsLeftOut = 1 }
  :: atomic {
       killIsDue || (knowsItIsLeftOut && program != dead) ->
#ifdef BUG_THAWS_BEFORE_THE_KILL
       thaw();
#endif
       program = dead
     }
  od
}
