/*
 * How the nodes of a pair notice that one of them has gone back in time (src/core/counters.ts), and what follows for its copy
 * (src/core/copyKeeping.ts). For the model checker spin. record.pml shows what the record makes of that.
 *
 * - A node saves at any time, or never. A crash loses all that it has not saved.
 * - A node hears its partner at any time, or never, and acts on that report for as long as it likes.
 * - Node 0 or 1 gets one backup, and is restored from it up to two times, with or without its state. The backup is older than two
 *   steps of the counter on the partner's disk; the manual names a younger one as a limit.
 * - An operator may choose the copy of either node, and may erase an invalid copy, so that it is copied anew.
 *
 * The laws know only the world:
 *
 * - isNoFalseAlarm: no copy is called restored unless its host was, and no manager finds that twice.
 * - servesNoOldCopy: a restored copy does not start once its node has heard the partner, unless an order has chosen it since.
 * - losesNoNewWrite: if it has served before that, the partner does not start either without an order.
 * - keepsOrder: finding the restore does not undo an order that has chosen the copy since, unless there was a second order.
 * - connectsNoOldCopy: after a restore the replication connects only to make a full copy.
 *
 * `-DWITHOUT=N` removes rule N. `-DSTEPS=N` and `-DORDERS=N` bound the search.
 */
#ifndef WITHOUT
#define WITHOUT 0
#endif
#ifndef STEPS
#define STEPS 5
#endif
#ifndef ORDERS
#define ORDERS 1
#endif

#define STEP_NEEDS_ANSWER    (WITHOUT != 1)  /* a node counts on only from the number that its partner has saved */
#define SAVED_BEFORE_SENT    (WITHOUT != 2)  /* it reports only a number that it has saved */
#define GAP_OF_TWO           (WITHOUT != 3)  /* it has gone back only if the partner is two ahead */
#define NO_STATE_IS_ZERO     (WITHOUT != 4)  /* without a state it counts from zero, and does not just take the partner's number */
#define INVALID_IS_SAVED     (WITHOUT != 5)  /* it saves that its copy is invalid together with the partner's number */
#define INVALID_STARTS_NOT   (WITHOUT != 6)  /* an invalid copy does not start */
#define LONE_START_IS_TOLD   (WITHOUT != 7)  /* the partner does not start if that copy has started before the nodes met */
#define CONNECT_AFTER_CHECK  (WITHOUT != 8)  /* a node connects its copy only after it has compared the counters */
#define INVALID_STAYS_APART  (WITHOUT != 9)  /* and only while both copies are valid */
#define VALID_ONLY_WHEN_NEW  (WITHOUT != 10) /* without an order, only a new copy is valid again */
#define ORDER_GIVES_UP       (WITHOUT != 11) /* an order for a restored copy makes the other one invalid */
#define ORDER_COUNTS_ONCE    (WITHOUT != 12) /* an order that the partner knows excuses no restore */
#define ORDER_AFTER_CHECK    (WITHOUT != 13) /* a node takes note of an order only when the counters agree */
#define ORDER_WAITS_FOR_SAVE (WITHOUT != 14) /* an order stands until the partner has saved it */
#define CATCH_UP_COUNTS_ON   (WITHOUT != 15) /* a node that has gone back goes on with a number beyond that of its partner */

#define other(n) (1 - n)
#define OPEN     1
#define GIVES_UP 2

typedef Kept {
  unsigned count : 4;
  bit isInvalid;
  bit hasServed;     /* it has started the group before it met its partner */
  unsigned choice : 3; /* the number of the latest order that it knows. Node 0 has the odd ones */
  unsigned order : 2   /* that order is its own, and the partner has not confirmed it */
}
#define copy(to, from) to.count = from.count; to.isInvalid = from.isInvalid; to.hasServed = from.hasServed; \
  to.choice = from.choice; to.order = from.order
#define clear(s) s.count = 0; s.isInvalid = 0; s.hasServed = 0; s.choice = 0; s.order = 0

Kept memory[2], disk[2], backup;
Kept heard[2]; /* the latest report that the node has */
bit hasMet[2], takesCount[2];

/* The world. */
unsigned backedUp : 2 = 2; /* the node with the backup; 2: none yet */
byte restores, orders;
bit wasRestored[2], hasNoticed[2];
bit isOld[2];     /* the copy has gone back, and has been neither erased nor chosen since */
bit hasNewWrite;  /* such a copy has confirmed a write, and no order has decided about it */
bit mayDiffer;    /* the copies may differ although their numbers are equal */
bit isErased[2];
bit isChosen[2];  /* an order has chosen the copy since its last restore */
bit isReportNew[2]; /* the node has heard its partner since that write */

#define gap (GAP_OF_TWO -> 2 : 1)
#define isChoiceSaved(n) (disk[n].choice == memory[n].choice)
#define isAhead(n) (memory[n].count >= heard[n].count + gap)
#define isPartnerInvalid(n) (heard[n].isInvalid || isAhead(n) || memory[n].order == GIVES_UP)
#define mayConnect(n) ((hasMet[n] || !CONNECT_AFTER_CHECK) && \
  (!INVALID_STAYS_APART || (!memory[n].isInvalid && !(hasMet[n] && isPartnerInvalid(n)))))
#define isHeldBack(n) (LONE_START_IS_TOLD && hasMet[n] && isPartnerInvalid(n) && heard[n].hasServed && !memory[n].order)

inline save(n) { copy(disk[n], memory[n]); disk[n].isInvalid = memory[n].isInvalid && INVALID_IS_SAVED }

inline boot(n) { hasNoticed[n] = 0; copy(memory[n], disk[n]); clear(heard[n]); hasMet[n] = 0 }

/* Node n gets the present report of its partner. Until its next one, it acts on a report that grows old. */
inline hear(n) {
  copy(heard[n], memory[other(n)]);
  if :: SAVED_BEFORE_SENT -> heard[n].count = disk[other(n)].count :: else fi;
  hasMet[n] = 1; isReportNew[n] = hasNewWrite;
  if :: takesCount[n] -> memory[n].count = heard[n].count; takesCount[n] = 0 :: else fi;
  if
  :: heard[n].count >= memory[n].count + gap ->
     assert(wasRestored[n] && !hasNoticed[n]); /* isNoFalseAlarm */
     memory[n].count = heard[n].count + CATCH_UP_COUNTS_ON; hasNoticed[n] = 1;
     if
     :: memory[n].order && (heard[n].choice < memory[n].choice || !ORDER_COUNTS_ONCE) -> memory[n].order = GIVES_UP
     :: else ->
        assert(!isChosen[n] || orders > 1); /* keepsOrder */
        memory[n].isInvalid = 1; memory[n].order = 0
     fi
  :: else
  fi;
  if
  :: !isAhead(n) || !ORDER_AFTER_CHECK ->
     if
     :: heard[n].choice > memory[n].choice ->
        if
        :: heard[n].order ->
           memory[n].isInvalid = memory[n].isInvalid || memory[n].order || (heard[n].order == GIVES_UP && ORDER_GIVES_UP);
           memory[n].hasServed = 0
        :: else
        fi;
        memory[n].choice = heard[n].choice; memory[n].order = 0
     :: heard[n].choice == memory[n].choice && (isChoiceSaved(other(n)) || !ORDER_WAITS_FOR_SAVE) -> memory[n].order = 0
     :: else
     fi;
     if :: !memory[n].isInvalid -> memory[n].hasServed = 0 :: else fi
  :: else
  fi
}

#define mayRestore(n) (backedUp == n && restores < 2 && disk[other(n)].count >= backup.count + 2)

inline restore(n) { boot(n); restores++; wasRestored[n] = 1; isOld[n] = 1; isErased[n] = 0; isChosen[n] = 0; mayDiffer = 1; hasNewWrite = 0 }

inline stepOfNode(n) {
  if
  :: d_step { hear(n) }
  :: d_step { save(n) }
  :: d_step { boot(n) }
  :: d_step { hasMet[n] && heard[n].count >= memory[n].count && heard[n].count < STEPS -> memory[n].count = heard[n].count + 1 }
  :: d_step { !STEP_NEEDS_ANSWER && memory[n].count < STEPS -> memory[n].count++ }
  /* The group starts. If no partner is heard, other rules decide, which this model leaves out. */
  :: d_step {
       !isErased[n] && (!memory[n].isInvalid || !INVALID_STARTS_NOT) && !isHeldBack(n) ->
       if
       :: hasMet[n] ->
          assert(!isOld[n]); /* servesNoOldCopy */
          assert(!hasNewWrite || !isReportNew[n]) /* losesNoNewWrite */
       :: else -> memory[n].hasServed = 1; save(n); hasNewWrite = hasNewWrite || (isOld[n] && !orders); isReportNew[other(n)] = 0
       fi
     }
  /* The operator. */
  :: d_step {
       orders < ORDERS && !isErased[n] ->
       orders++;
       memory[n].choice = memory[n].choice + 1 + (memory[n].choice + n) % 2;
       memory[n].order = (memory[n].isInvalid || memory[n].order == GIVES_UP -> GIVES_UP : OPEN);
       memory[n].isInvalid = 0; memory[n].hasServed = 0;
       save(n);
       isOld[n] = 0; hasNewWrite = 0; isChosen[n] = 1
     }
  :: d_step { memory[n].isInvalid && !isErased[other(n)] -> isErased[n] = 1; isOld[n] = 0; hasNewWrite = 0 }
  :: d_step { memory[n].isInvalid && (isErased[n] || !VALID_ONLY_WHEN_NEW) -> memory[n].isInvalid = 0; memory[n].hasServed = 0 }
  :: d_step { backedUp == 2 && !isErased[n] -> backedUp = n; copy(backup, disk[n]) }
  :: d_step { mayRestore(n) -> copy(disk[n], backup); restore(n) }
  :: d_step { mayRestore(n) -> clear(disk[n]); takesCount[n] = !NO_STATE_IS_ZERO; restore(n) }
  fi
}

active proctype pair() {
  do
  :: stepOfNode(0)
  :: stepOfNode(1)
  :: d_step {
       mayConnect(0) && mayConnect(1) ->
       assert(!mayDiffer || isErased[0] || isErased[1]); /* connectsNoOldCopy */
       assert(!isOld[0] && !isOld[1]);
       mayDiffer = 0; isErased[0] = 0; isErased[1] = 0
     }
  od
}
