/*
 * The record of who has the data (src/core/records.ts), for the model checker spin: two nodes, a witness, and a client that writes.
 *
 * The record is one register of CASPaxos (Rystsov, 2018). Hosts send their saved state, not requests, so one report stands for
 * all messages of both phases of Paxos. Each host copies the highest ballot and the newest record that it hears. That is an
 * acceptance in the sense of Paxos only while it knows no higher ballot.
 *
 * - Lost and late messages: a host may hear any report that another has ever sent, at any time, again and again, or never.
 * - Freezes: there is no clock, and no host has to take a step. Either node may ask to write alone at any time.
 * - Restarts: a manager loses all that it has not saved, at any time. One host may also lose its state folder, once.
 * - A restore: instead, that host gets an old state back, and a node also an old copy that its replication takes for complete. Both
 *   other hosts know better, so it finds that out from the first one that it hears; counters.pml shows how. Until then it has no quorum.
 *
 * The law: a node that is allowed to write alone has every confirmed write. A write that both copies get cannot break it.
 *
 * `-DWITHOUT=N` removes rule N. `-DBALLOTS=N` bounds the search: a node stops proposing when its next ballot would exceed N.
 */
#ifndef WITHOUT
#define WITHOUT 0
#endif
#ifndef BALLOTS
#define BALLOTS 4
#endif

#define ALONE_NEEDS_RECORD   (WITHOUT != 1)  /* a node confirms a write alone only if the record names it alone */
#define SAFE_ON_TWO_HOSTS    (WITHOUT != 2)  /* and only after a second host has saved that record */
#define ONLY_COMPLETE_COPY   (WITHOUT != 3)  /* a node that the record leaves out cannot change it */
#define RETURN_NEEDS_CHECK   (WITHOUT != 4)  /* the partner returns into the record only after an in-sync check has found its copy complete */
#define CHECK_NEEDS_WAITING  (WITHOUT != 5)  /* that check counts only if writes wait for the partner again */
#define REQUEST_VOIDS_CHECK  (WITHOUT != 6)  /* and only if the node has not asked to write alone since the check began */
#define LEAVING_NEEDS_CHECK  (WITHOUT != 7)  /* a node agrees to a record without itself only after such a check */
#define BALLOT_BINDS         (WITHOUT != 8)  /* a host that knows a higher ballot does not count as one that has saved the record */
#define PROPOSER_READS       (WITHOUT != 9)  /* a change waits until a second host has saved its ballot, and told its record */
#define BALLOT_IS_USED_ONCE  (WITHOUT != 10) /* each change has a new ballot */
#define SAVED_BEFORE_SENT    (WITHOUT != 11) /* a host reports only what it has saved */
#define LEARN_FROM_BOTH      (WITHOUT != 12) /* a host that has lost its state counts only after it has learned from both others */
#define RESTORE_LOSES_STATE  (WITHOUT != 13) /* a restored host counts as one that has lost its state */
#define INVALID_WRITES_NOT   (WITHOUT != 14) /* its copy confirms nothing, even if the record names it alone */
#define INVALID_CHANGES_NOT  (WITHOUT != 15) /* its node cannot change the record */
#define INVALID_IS_NO_SOURCE (WITHOUT != 16) /* and no resync begins from it */

#define WITNESS 2
#define NOBODY  3
#define BOTH    2 /* the other values of the record are 0 and 1: only that node has every confirmed write */
#define other(n) (1 - n)

/* What each host has saved. Node 0 has the odd ballots, node 1 the even ones. */
byte highestBallot[3], accepted[3], record[3] = BOTH;
bit isSafe[3] = 1; /* it knows that a second host has the record; always 1 on the witness, which does not need that */

/* The reports that are on their way: for each sender and pair of ballots, the record plus 1. */
#define SIDE (BALLOTS + 1)
byte sent[3 * SIDE * SIDE];
#define report(host, p, a) sent[(host * SIDE + p) * SIDE + a]

/* What a manager has in memory. */
bit isProposing[3], isPrepared[3];
bit isInSync[2] = 1; /* its agent has found that the partner has every write */

/* The host that has lost its state, and the hosts that it has learned from since. */
byte newcomer = NOBODY;
bit hasLost, hasTaught[3];
bit isInvalid[2]; /* the copy has gone back, and has had no full copy since */

/* The world. */
bit hasAll[2] = 1; /* the copy has every confirmed write */
bit isAlone[2];    /* the node confirms writes without its partner */

/* The values of one step. They are 0 between steps. */
byte h, from, p, a;

#define mayWriteAlone(n) (!ALONE_NEEDS_RECORD || (n != newcomer && (!isInvalid[n] || !INVALID_WRITES_NOT) && \
  record[n] == n && (isSafe[n] || !SAFE_ON_TWO_HOSTS)))
#define mayChange(n) (isProposing[n] && (isPrepared[n] || !PROPOSER_READS) && (record[n] != other(n) || !ONLY_COMPLETE_COPY) && \
  (!isInvalid[n] || !INVALID_CHANGES_NOT))
#define nextBallot(n) (highestBallot[n] + 1 + (highestBallot[n] + n) % 2)

#define confirms(r) (a == accepted[r] && ((p == a && highestBallot[r] == a) || !BALLOT_BINDS))

/* Whether the report (p, a) can change host r, now or later. The others are dropped, which keeps the search small. */
#define isNews(r) (p > highestBallot[r] || a > accepted[r] || \
  (confirms(r) && !isSafe[r]) || (p == highestBallot[r] && isProposing[r] && !isPrepared[r]))

/* Ends a step: each host repeats its state in its heartbeats. */
inline send() {
  for (h : 0 .. 2) {
    if :: h != newcomer -> report(h, highestBallot[h], accepted[h]) = record[h] + 1 :: else fi;
    for (p : 0 .. BALLOTS) {
      for (a : 0 .. p) {
        if :: report(h, p, a) && !isNews((h + 1) % 3) && !isNews((h + 2) % 3) -> report(h, p, a) = 0 :: else fi
      }
    }
  }
  h = 0; from = 0; p = 0; a = 0
}

inline setHighest(n, ballot) { highestBallot[n] = ballot; isProposing[n] = 0; isPrepared[n] = 0 }

inline accept(n, ballot, value) { record[n] = value; accepted[n] = ballot; isSafe[n] = (n == WITNESS) }

inline change(n, value) {
  accept(n, highestBallot[n], value);
  if :: BALLOT_IS_USED_ONCE -> setHighest(n, highestBallot[n]) :: else fi;
  send()
}

/* Host h hears that host `from` has the highest ballot p, and has accepted its record with the ballot a. */
inline hear() {
  if :: a > accepted[h] -> accept(h, a, report(from, p, a) - 1) :: else fi;
  if :: p > highestBallot[h] -> setHighest(h, p) :: else fi;
  if :: confirms(h) -> isSafe[h] = 1 :: else fi;
  if :: isProposing[h] && p == highestBallot[h] -> isPrepared[h] = 1 :: else fi;
  send()
}

/* The newcomer h learns from a report that was sent after its loss. That host refuses its older heartbeats from now on. */
inline learn(teacher) {
  h = newcomer;
  if :: highestBallot[teacher] > highestBallot[h] -> highestBallot[h] = highestBallot[teacher] :: else fi;
  if :: accepted[teacher] > accepted[h] -> accept(h, accepted[teacher], record[teacher]) :: else fi;
  hasTaught[teacher] = 1;
  if
  :: hasTaught[0] + hasTaught[1] + hasTaught[2] == 2 || !LEARN_FROM_BOTH ->
     for (p : 0 .. SIDE * SIDE - 1) { sent[h * SIDE * SIDE + p] = 0 }
     newcomer = NOBODY; hasTaught[0] = 0; hasTaught[1] = 0; hasTaught[2] = 0
  :: else
  fi;
  send()
}

inline lose(n) { hasLost = 1; setHighest(n, 0); accept(n, 0, BOTH) }

/* The agents check the copies after each step of the world, and no restart ends their sync report. That allows all that slower agents could do.
 * They take an invalid copy for equal. */
#define findsInSync(n) (isInSync[n] || ((hasAll[other(n)] || isInvalid[0] || isInvalid[1]) && (!isAlone[n] || !CHECK_NEEDS_WAITING)))
inline checkSync() { isInSync[0] = findsInSync(0); isInSync[1] = findsInSync(1) }

/* The state of the backup is the first one. With the rule, no other would make a difference. */
inline restore(n) {
  lose(n);
  if :: RESTORE_LOSES_STATE -> newcomer = n :: else fi;
  if :: n != WITNESS -> hasAll[n % 2] = 0; isAlone[n % 2] = 0; isInvalid[n % 2] = 1; checkSync() :: else fi;
  send()
}

inline stepOfNode(n) {
  if
  /* The manager. It may make any change that the rules allow. */
  :: d_step { n != newcomer && nextBallot(n) <= BALLOTS -> setHighest(n, nextBallot(n)); isProposing[n] = 1; send() }
  :: d_step { mayChange(n) -> change(n, n) }
  :: d_step { mayChange(n) && (isInSync[n] || !RETURN_NEEDS_CHECK) -> change(n, BOTH) }
  :: d_step { mayChange(n) && (isInSync[n] || !LEAVING_NEEDS_CHECK) -> change(n, other(n)) }
  :: d_step { isProposing[n] -> setHighest(n, highestBallot[n]); send() } /* it restarts */
  /* DRBD's handler, or the agent of a database, asks the core: for a primary that has lost its partner, or for a take-over. */
  :: d_step { mayWriteAlone(n) -> isInSync[n] = isInSync[n] && !REQUEST_VOIDS_CHECK; isAlone[n] = 1; assert(hasAll[n]); checkSync() }
  /* The replication makes writes wait for the partner again, or brings the partner up to date. */
  :: d_step { isAlone[n] -> isAlone[n] = 0; checkSync() }
  :: d_step { hasAll[n] && !hasAll[other(n)] -> hasAll[other(n)] = 1; isInvalid[other(n)] = 0; checkSync() }
  :: d_step { isInvalid[n] && !INVALID_IS_NO_SOURCE -> hasAll[other(n)] = 0 }
  /* The client. */
  :: d_step { isAlone[n] -> assert(hasAll[n]); hasAll[other(n)] = 0 }
  fi
}

inline stepOfHost(n) {
  if
  :: d_step { !hasLost -> lose(n); newcomer = n; send() }
  :: d_step { !hasLost -> restore(n) }
  :: d_step { newcomer != NOBODY && newcomer != n && !hasTaught[n] -> learn(n) }
  :: atomic {
       n != newcomer ->
       h = n;
       if :: from = (n + 1) % 3 :: from = (n + 2) % 3 fi;
       do :: p < highestBallot[from] || (from == newcomer && p < BALLOTS) -> p++ :: break od;
       do :: a < p -> a++ :: break od;
       d_step {
         if
         :: report(from, p, a) && isNews(h) && !(from == newcomer && hasTaught[h]) -> hear()
         :: else -> h = 0; from = 0; p = 0; a = 0
         fi;
         skip
       }
     }
  fi
}

active proctype cluster() {
  do
  :: stepOfNode(0)
  :: stepOfNode(1)
  :: stepOfHost(0)
  :: stepOfHost(1)
  :: stepOfHost(WITNESS)
  /* A witness that has reported before it saved returns from a restart with an earlier state. */
  :: d_step { !SAVED_BEFORE_SENT && !hasLost -> lose(WITNESS); send() }
  od
}
