/*
 * Elections and commits with lost logs, lengthened campaigns and one membership change (docs/internals/protocol.md,
 * "Terms and elections", "Membership" and "Repair after rot"). Each action names its methods in
 * src/library/Graft.Consensus. elections.runs has the bounds of each search.
 *
 * Messages. A request and its effect on the receiver are one step, and the sender acts on the replies in a later step
 * (Win, Commit, EndRepair), or never. That covers lost, delayed, reordered and duplicate replies. A leader's log
 * outlives its leadership, so its appends can arrive at any later time, even after it has lost its own disk. An append
 * carries one entry. A message that only raises a term is left out, because a higher term only disables actions; in
 * exchange, a campaign may skip terms.
 *
 * Disks. A node's state is its durable state, because Send holds each message until then. A leader stores its entries
 * in separate steps, as a follower does, so it may commit them first or lose them in a crash. A restart is not an
 * action: it only ends a role or restarts a repair, and here any node may stop acting, vote or campaign at any time.
 * The rules that make state durable, or revert a truncated configuration, thus hold by construction and have no switch.
 * A loss is always detected, and never wrongly dismissed (RaftCore.DisproveLoss). The incarnation survives it. A wiped
 * disk returns with a new ID, which is a node that stops and a membership change.
 *
 * Time. Timeouts expire at any moment, so pre-votes, leader stickiness, the quorum check and transfers are left out.
 * There are no clocks: Wait compares the length of a campaign, from its first request, with the wait since the node's
 * last start. That assumes that clocks drift by at most 1% and never stand still.
 *
 * Not modelled: witnesses, reads, snapshots, full disks, foreign histories, downgrades, a second partial loss during a
 * repair, and the search for a follower's next index. A learner may be promoted before it has caught up.
 */

#include "common.pml"

/* Bounds. Sets of nodes are bit masks. Node 0 starts as the leader of term 1, with entry 1 committed on all members. */
#ifndef NODES
#define NODES 3                /* at most 5 */
#endif
#ifndef OLD_VOTERS
#define OLD_VOTERS 7
#endif
#ifndef NEW_VOTERS
#define NEW_VOTERS OLD_VOTERS  /* nodes that are only in this set start as learners */
#endif
#ifndef FIRST_CONFIG
#define FIRST_CONFIG OLD       /* with NO_LEARNERS, a leader has to add the learners first */
#endif
#ifndef LAST_CONFIG
#define LAST_CONFIG NEW        /* with READDED, a leader may then add the removed nodes as learners */
#endif
#ifndef TERMS
#define TERMS 2
#endif
#ifndef COMMANDS
#define COMMANDS 0             /* in addition to no-ops and configurations */
#endif
#ifndef LOG_LOSSES
#define LOG_LOSSES 1           /* losses of a node's log, term and vote */
#endif
#ifndef TAIL_LOSSES
#define TAIL_LOSSES 0          /* losses of entries where the highest acknowledged entry is still known */
#endif
#ifndef SHORT_WAITERS
#define SHORT_WAITERS 0        /* nodes without WireFeatures.LongCampaigns; only their shorter wait is modelled */
#endif
#ifndef SECOND_LEADERS
#define SECOND_LEADERS 1       /* 0 skips the violations of OneLeaderPerTerm, to find those of the other properties */
#endif
#define INDEXES 7

/* BUG removes one rule. The names in the first three lines are also planted bugs of the core (Planted.cs). */
mtype = {
    VoteGivenTwice, VoteIgnoresLog, VoteComparesLengthOnly, VoteCountsIncomingOnly, OldTermCommittedByCounting,
    JointCountsIncomingOnly, JointLeftBeforeCommit, ChangeBeforeOwnTermCommit, UnknownTermCounts, NewLifeKeepsMatch,
    OldIncarnationsBelieved, LostVoteWaitTooShort,
    RepairingCampaigns, LostEntriesIgnored, UnknownTermVotes, UnknownTermReported, OldAppendsEndRepair,
    CommitNotAwaited, OwnTermNotAwaited, TooFewTermsAsked, OutgoingVotersAsked, LearnersNotAwaited, EarlyReportsCount,
    LateVotesCount, LengthensForAnyVoter, LengthensForIncoming, RemovalForgotten
}
#ifndef BUG
#define BUG 0
#endif
#define Planted(bug) (BUG == bug)

/* Properties */
bit OneLeaderPerTerm = 1;
bit LeaderHasCommitted = 1;  /* a leader has every entry that is committed in an earlier term, before or after it won */
bit CommittedIsStored = 1;   /* a committed entry is on some disk while at most a minority of the nodes is in repair */

/* Goals */
bit CommitInJoint, CommitInNew, CommitWithoutLeadersDisk, CommitAfterRepair;
bit WinInJoint, WinByPromotedLearner, WinByRemovedNode, WinWithForgottenVote, WinWhenLengthened;
bit RepairBeforeWait, RepairAfterWait, RepairInJoint, RepairOfTail;

/* Configurations, in the order in which they are appended (Membership.TryChange, LeaveJoint) */
#define NO_LEARNERS 0
#define OLD 1
#define JOINT 2
#define NEW 3
#define READDED 4
#define Members(c)  (c == NO_LEARNERS -> OLD_VOTERS : (c == NEW -> NEW_VOTERS : OLD_VOTERS | NEW_VOTERS))
#define Incoming(c) (c >= JOINT -> NEW_VOTERS : OLD_VOTERS)
#define Voters(c)   (c == JOINT -> OLD_VOTERS | NEW_VOTERS : Incoming(c))

#define Bit(n)        (1 << (n))
#define Has(set, n)   ((set) >> (n) & 1)
#define Size(set)     (Has(set, 0) + Has(set, 1) + Has(set, 2) + Has(set, 3) + Has(set, 4))
#define Tolerance(voters)       ((Size(voters) - 1) / 2)
#define IsMajority(set, voters) (2 * Size((set) & (voters)) > Size(voters))
#define IsQuorum(set, c, bug) \
    ((c < JOINT || IsMajority(set, NEW_VOTERS)) && \
     (c >= NEW || (c == JOINT && Planted(bug)) || IsMajority(set, OLD_VOTERS)))

/* Durations in milliseconds, with the defaults T = 500 and C = 9000 (RaftOptions.LostVoteWait, RaftCore.IsOpen) */
#ifndef CAMPAIGN
#define CAMPAIGN 750  /* 1.5 times the candidate's T, which may differ from that of the voter */
#endif
#define LONG_CAMPAIGN 9000
#define SHORT_WAIT 1000
#define LostVoteWait(n) (Has(SHORT_WAITERS, n) || Planted(LostVoteWaitTooShort) -> SHORT_WAIT : LONG_CAMPAIGN * 4 / 3)
#define Outlasts(wait, campaign) ((wait) * 99 >= (campaign) * 101)

#define NOBODY 7

/* The leadership of one term. The log stays after the leader has stepped down, and stands for its appends in flight. */
typedef Leadership {
    byte leader = NOBODY;
    byte last;              /* 0 if the term has had no leader */
    byte commit;
    byte termAt[INDEXES];
    byte configAt[INDEXES]; /* the configuration in effect at each index */
    byte acks[INDEXES]      /* Progress.Match, including replies in flight: who has acknowledged each index */
}

typedef Node {
    unsigned term : 3;
    unsigned votedFor : 3 = NOBODY;
    unsigned lastTerm : 3;         /* the node's log is the first `last` entries of the log of this term */
    unsigned last : 3;
    unsigned votes : 5;            /* CandidateState.Tally; empty unless the node is a candidate */
    unsigned isLengthened : 1;
    unsigned knowsRemoval : 1;     /* whether the stored commit index covers this node's removal */
    unsigned floorTerm : 3;        /* LostEntries.HighestAcknowledged, or 0 unless such a repair is running */
    unsigned floor : 3;
    unsigned isTermUnknown : 1;    /* Repair.IsTermUnknown; the remaining fields belong to that repair */
    unsigned commitHeard : 3;      /* 0 until this term's leader has addressed this incarnation */
    unsigned isSettled : 1;        /* whether LostVoteWait has passed */
    unsigned olderCampaigns : 5;   /* not known to the node: the running campaigns that began before the loss */
    byte reported[NODES]           /* the term that each node has reported, or 0 */
}

Leadership lead[TERMS + 1];
Node node[NODES];
byte commands, logLosses, tailLosses;
byte arg, i, j, set;  /* temporaries, which are zero between steps */

#define me node[self]
#define myLead lead[me.term]
#define IsLeader(n)     (lead[node[n].term].leader == n)
#define IsRepairing(n)  (node[n].isTermUnknown || node[n].floorTerm > 0)
#define ConfigOf(n)     lead[node[n].lastTerm].configAt[node[n].last]
#define LeadersConfig   myLead.configAt[myLead.last]

/* Whether node n has entry k of the log of term t (TermRuns.Contains) */
#define Contains(n, t, k) (k <= node[n].last && lead[node[n].lastTerm].termAt[k] == lead[t].termAt[k])

/* EntryId.IsAtLeastAsUpToDateAs */
#define IsUpToDate(n, t, k) (node[n].lastTerm > t || (node[n].lastTerm == t && node[n].last >= k))

/* Sets arg to any value below INDEXES that satisfies the guard. */
#define Choose(guard) \
    if :: guard(0) -> arg = 0 :: guard(1) -> arg = 1 :: guard(2) -> arg = 2 :: guard(3) -> arg = 3 \
       :: guard(4) -> arg = 4 :: guard(5) -> arg = 5 :: guard(6) -> arg = 6 fi

/* RaftCore.LeaveRole */
inline LeaveRole(who) {
    node[who].votes = 0;
    node[who].isLengthened = 0;
    for (j : 0 .. NODES - 1) { node[j].olderCampaigns = node[j].olderCampaigns & ~Bit(who) }
    if
    :: IsLeader(who) ->
        lead[node[who].term].leader = NOBODY;
        for (j : 0 .. INDEXES - 1) { lead[node[who].term].acks[j] = 0 }
    :: else
    fi
}

/* RaftCore.BecomeFollower, RaiseTerm */
inline AdoptTerm(newTerm) {
    if
    :: newTerm > me.term ->
        LeaveRole(self);
        me.term = newTerm;
        me.votedFor = NOBODY;
        me.commitHeard = 0
    :: else
    fi
}

/* RaftCore.AppendOwn, Propose */
inline AppendOwn(newConfig) {
    myLead.configAt[myLead.last + 1] = newConfig;
    myLead.last++;
    myLead.termAt[myLead.last] = me.term
}

inline CheckCommitted() {
    set = 0;
    for (j : 0 .. NODES - 1) { set = set | IsRepairing(j) << j }
    for (i : 1 .. TERMS) {
        arg = lead[i].commit;
        for (j : i + 1 .. TERMS) {
            require(LeaderHasCommitted, arg == 0 || lead[j].last == 0 || lead[j].termAt[arg] == lead[i].termAt[arg])
        }
        j = 0;
        do :: j < NODES && !Contains(j, i, arg) -> j++ :: else -> break od;
        require(CommittedIsStored, j < NODES || Size(set) > Tolerance(OLD_VOTERS) || Size(set) > Tolerance(NEW_VOTERS))
    }
}

/* ---- Elections ---- */

/*
 * RaftCore.MayCampaign, BecomeCandidate, CountOwnVote. A restart may leave the commit index stale, so a node may always
 * take its latest configuration for uncommitted, and campaign as a voter of the previous one, unless knowsRemoval.
 */
#define MayCampaign(t) \
    (t <= TERMS && t > me.term && (!IsRepairing(self) || Planted(RepairingCampaigns)) && \
     Has(Voters(ConfigOf(self)) | (ConfigOf(self) == NEW && !me.knowsRemoval -> OLD_VOTERS : 0), self))
inline Campaign() {
    printf("%d campaigns in term %d\n", self, arg);
    AdoptTerm(arg);
    me.votedFor = self;
    me.votes = Bit(self)
}

/*
 * RaftCore.OnElectionTimeout, IsOpen. The duration of a campaign matters only to a node that has lost its log since the
 * campaign began. The check for SHORT_WAITERS is that of release 0.6.0; later releases refuse such peers.
 */
#define Awaits(n) (n < NODES && Has(node[n].olderCampaigns, self))
#define Checked(c) (Planted(LengthensForIncoming) -> Incoming(c) : Voters(c))
#define MayLengthen \
    ((Awaits(0) || Awaits(1) || Awaits(2) || Awaits(3) || Awaits(4)) && !me.isLengthened && \
     (!(SHORT_WAITERS & Checked(ConfigOf(self)) & ~Bit(self)) || Planted(LengthensForAnyVoter)))
inline Lengthen() {
    printf("%d lengthens its campaign\n", self);
    me.isLengthened = 1
}

/* RaftCore.RequestVotes, HandleRequestVote, IsVoteFree, WhyNotVote; Repair.Forbids */
#define MayVoteFor(c) \
    (c < NODES && node[c].votes && !Has(node[c].votes, self) && Has(Voters(ConfigOf(c)), self) && \
     (node[c].term > me.term || \
      (node[c].term == me.term && (me.votedFor == NOBODY || me.votedFor == c || Planted(VoteGivenTwice)))) && \
     (Planted(VoteComparesLengthOnly) -> node[c].last >= me.last : \
      Planted(VoteIgnoresLog) || IsUpToDate(c, me.lastTerm, me.last)) && \
     (IsUpToDate(c, me.floorTerm, me.floor) || Planted(LostEntriesIgnored)) && \
     (!me.isTermUnknown || Planted(UnknownTermVotes)))
inline Vote() {
    printf("%d votes for %d in term %d\n", self, arg, node[arg].term);
    AdoptTerm(node[arg].term);
    me.votedFor = arg;
    node[arg].votes = node[arg].votes | Bit(self)
}

/* RaftCore.HandleRequestVoteReply, ConcludeCampaign, BecomeLeader; VoteTally.Outcome */
#define MayWin \
    (me.votes && IsQuorum(me.votes, ConfigOf(self), VoteCountsIncomingOnly) && (SECOND_LEADERS || myLead.last == 0))
inline Win() {
    printf("%d becomes the leader of term %d, with %d entries\n", self, me.term, me.last);
    require(OneLeaderPerTerm, myLead.last == 0);
    for (j : 0 .. NODES - 1) { set = set | node[j].isTermUnknown << j }
    reach(WinWithForgottenVote, !IsQuorum(me.votes & ~set, ConfigOf(self), VoteCountsIncomingOnly));
    reach(WinWhenLengthened, me.isLengthened);
    reach(WinInJoint, ConfigOf(self) == JOINT);
    reach(WinByPromotedLearner, !Has(OLD_VOTERS, self));
    reach(WinByRemovedNode, !Has(Members(ConfigOf(self)), self));
    LeaveRole(self);
    for (j : 1 .. me.last) {
        myLead.termAt[j] = lead[me.lastTerm].termAt[j];
        myLead.configAt[j] = lead[me.lastTerm].configAt[j]
    }
    myLead.leader = self;
    myLead.last = me.last;
    myLead.commit = 1;  /* the lowest commit index that a restart can leave */
    AppendOwn(ConfigOf(self));
    CheckCommitted()
}

/* ---- Replication ---- */

/* RaftCore.Propose */
#define MayPropose (IsLeader(self) && commands < COMMANDS)
inline Propose() {
    printf("%d appends a command at index %d\n", self, myLead.last + 1);
    commands++;
    AppendOwn(LeadersConfig)
}

/* RaftCore.ProposeMembership, WhyNotChange, PromoteCaughtUp */
#define MayChange \
    (IsLeader(self) && OLD_VOTERS != NEW_VOTERS && LeadersConfig != JOINT && LeadersConfig < LAST_CONFIG && \
     myLead.configAt[myLead.commit] == LeadersConfig && \
     (myLead.termAt[myLead.commit] == me.term || Planted(ChangeBeforeOwnTermCommit)))
inline Change() {
    printf("%d appends configuration %d at index %d\n", self, LeadersConfig + 1, myLead.last + 1);
    AppendOwn(LeadersConfig + 1)
}

/* RaftCore.AdvanceCommit. Acknowledgements of other indexes have no effect, and so aren't recorded. */
#define IsCommittable(k) \
    (k > myLead.commit && (myLead.termAt[k] == me.term || Planted(OldTermCommittedByCounting)))

/* RaftCore.Acknowledge, OnAcknowledged, and OnDurable for the leader's own disk */
inline Acknowledge() {
    for (j : 1 .. me.last) {
        set = myLead.leader != NOBODY && Contains(self, me.term, j) && IsCommittable(j);
        myLead.acks[j] = myLead.acks[j] | set << self
    }
}

/* RaftCore.AdoptMembership: a leader stops replicating to a follower as soon as it appends that follower's removal. */
#define IsSent(t, k) \
    (lead[t].leader == self || Has(Members(lead[t].configAt[lead[t].last]), self) || \
     (Has(OLD_VOTERS, self) && lead[t].configAt[k] < NEW))

/* RaftCore.PersistRemoval. The leader had committed the removal before it added the node again. */
#define PersistRemoval() \
    me.knowsRemoval = ConfigOf(self) >= NEW && !Has(NEW_VOTERS, self) && LeadersConfig == READDED && \
        !Planted(RemovalForgotten)

/*
 * RaftCore.HandleFromLeader, HandleAppendEntries, AppendReceived: stores the first entry of term arg's log that the
 * node lacks, and truncates any conflicting entries. A node whose term is unknown acknowledges only committed entries
 * (Acknowledgeable), so nothing depends on its log, and it gets all its entries in EndRepair.
 */
#define MayAppend(t) \
    (t <= TERMS && t >= me.term && lead[t].last && !Contains(self, t, lead[t].last) && \
     (!me.isTermUnknown || Planted(UnknownTermCounts)) && IsSent(t, (Contains(self, t, me.last) -> me.last + 1 : 1)))
inline Append() {
    AdoptTerm(arg);
    if :: me.votes -> LeaveRole(self) :: else fi;
    i = 1;
    do :: Contains(self, arg, i) -> i++ :: else -> break od;
    printf("%d stores entry %d of the leader of term %d\n", self, i, arg);
    me.last = i;
    me.lastTerm = myLead.termAt[i];
    PersistRemoval();
    Acknowledge();

    /* Repair.IsDone, if the highest acknowledged entry is known */
    if
    :: me.floorTerm && IsUpToDate(self, me.floorTerm, me.floor) ->
        printf("%d ends its repair\n", self);
        reach(RepairOfTail, true);
        me.floorTerm = 0;
        me.floor = 0
    :: else
    fi
}

/* RaftCore.AdvanceCommit, OnMembershipMayBeCommitted, Abdicate; ProgressTracker.Stored */
#define MayCommit(k) \
    (myLead.acks[k] && IsLeader(self) && IsQuorum(myLead.acks[k], LeadersConfig, JointCountsIncomingOnly))
inline Commit() {
    printf("%d commits index %d in term %d\n", self, arg, me.term);
    for (j : 0 .. NODES - 1) { set = set | node[j].isTermUnknown << j }
    reach(CommitAfterRepair, logLosses > 0 && set == 0 && Size(myLead.acks[arg]) == NODES);
    reach(CommitInJoint, LeadersConfig == JOINT);
    reach(CommitInNew, myLead.configAt[arg] == NEW);
    reach(CommitWithoutLeadersDisk, !Contains(self, me.term, arg));
    myLead.commit = arg;
    for (j : 0 .. arg) { myLead.acks[j] = 0 }
    if
    :: LeadersConfig == JOINT && (myLead.configAt[arg] == JOINT || Planted(JointLeftBeforeCommit)) ->
        printf("%d leaves the joint configuration at index %d\n", self, myLead.last + 1);
        AppendOwn(NEW)
    :: myLead.configAt[arg] == NEW && !Has(NEW_VOTERS, self) -> LeaveRole(self)
    :: else
    fi;
    CheckCommitted()
}

/* ---- Loss and repair ---- */

/*
 * RaftCore.RequestTerms, HandlePreVote, HandleTermReply; Repair.RecordTerm. A lower report never delays a repair, so
 * it's enough to consider the lowest term that each node could have reported.
 */
inline CollectReports() {
    for (i : 0 .. NODES - 1) {
        for (j : 0 .. NODES - 1) {
            arg = (node[j].term > 0 -> node[j].term : 1);
            if
            :: i != j && node[i].isTermUnknown && (!node[j].isTermUnknown || Planted(UnknownTermReported)) &&
               (node[i].reported[j] == 0 || arg < node[i].reported[j]) -> node[i].reported[j] = arg
            :: else
            fi
        }
    }
}

#define ForgetReports(bug) for (j : 0 .. NODES - 1) { me.reported[j] = (Planted(bug) -> me.reported[j] : 0) }

inline ForgetRepair() {
    ForgetReports(OldIncarnationsBelieved);  /* HandleTermReply ignores replies to an earlier incarnation */
    me.commitHeard = 0;
    me.isSettled = 0;
    me.olderCampaigns = 0
}

/* The constructor of RaftCore, if LostEntries.HighestAcknowledged is known */
#define MayLoseTail (tailLosses < TAIL_LOSSES && me.last > 1 && !IsRepairing(self))
inline LoseTail() {
    printf("%d loses its entries after the first\n", self);
    tailLosses++;
    LeaveRole(self);
    me.floorTerm = me.lastTerm;
    me.floor = me.last;
    me.lastTerm = 1;
    me.last = 1;
    CheckCommitted()
}

/* The constructor of RaftCore, if LostEntries.HighestAcknowledged is null */
#define MayLoseLog (logLosses < LOG_LOSSES)
inline LoseLog() {
    printf("%d loses its log, term and vote\n", self);
    logLosses++;
    LeaveRole(self);
    ForgetRepair();
    me.term = 0;
    me.votedFor = NOBODY;
    me.lastTerm = 0;
    me.last = 0;
    me.floorTerm = 0;
    me.floor = 0;
    me.knowsRemoval = 0;
    me.isTermUnknown = 1;
    for (j : 0 .. NODES - 1) { me.olderCampaigns = me.olderCampaigns | (node[j].votes != 0) << j }
    CollectReports();
    CheckCommitted()
}

/*
 * LostVoteWait passes (Repair.RecordRequest), and the node asks for the terms again. The campaigns that began before
 * the loss and can't last that long have stopped counting votes (RaftCore.HandleRequestVoteReply, IsOpen).
 * LateVotesCount also stands for a campaign whose time starts again when it repeats its requests.
 */
#define MayWait (me.isTermUnknown && !me.isSettled)
inline Wait() {
    printf("%d has run for %d ms since its loss\n", self, LostVoteWait(self));
    for (i : 0 .. NODES - 1) {
        if
        :: Has(me.olderCampaigns, i) && !Planted(LateVotesCount) &&
           Outlasts(LostVoteWait(self), (node[i].isLengthened -> LONG_CAMPAIGN : CAMPAIGN)) -> LeaveRole(i)
        :: else
        fi
    }
    me.isSettled = 1;
    me.olderCampaigns = 0;
    ForgetReports(EarlyReportsCount);
    CollectReports()
}

/*
 * The leader of term arg learns the new incarnation, which voids the previous one's acknowledgements
 * (Progress.AcceptIncarnation), and sends its commit index to that incarnation (RaftCore.HandleAppendEntries,
 * Repair.RecordCommit). Only the leader under which the repair ends is relevant.
 */
#define MayMeet(t) \
    (t <= TERMS && t >= me.term && me.isTermUnknown && !me.commitHeard && \
     (lead[t].leader != NOBODY || (lead[t].last && Planted(OldAppendsEndRepair))))
inline Meet() {
    printf("%d learns commit index %d from the leader of term %d\n", self, lead[arg].commit, arg);
    AdoptTerm(arg);
    for (j : 0 .. INDEXES - 1) { myLead.acks[j] = myLead.acks[j] & ~(!Planted(NewLifeKeepsMatch) << self) }
    me.commitHeard = myLead.commit
}

/*
 * RaftCore.TryEndRepair; Repair.IsDone, HaveAllReplied, IsTermConfirmed. The node has stored the leader's log up to
 * index arg, and knows that it's committed. The report of a higher term would have made the node leave this leader.
 */
#define HaveAllReplied(c) (!((Planted(LearnersNotAwaited) -> Voters(c) : Members(c)) & ~set & ~Bit(self)))
#define Asked(c) (c == JOINT && Planted(OutgoingVotersAsked) -> OLD_VOTERS : Incoming(c))
#define IsTermConfirmed(c) (Size(set & Asked(c)) + Planted(TooFewTermsAsked) > Tolerance(Asked(c)))
#define MayEndRepair(k) \
    (me.commitHeard && k > 0 && k <= myLead.commit && (k >= me.commitHeard || Planted(CommitNotAwaited)) && \
     (myLead.termAt[k] == me.term || Planted(OwnTermNotAwaited)) && IsSent(me.term, k))
inline EndRepair() {
    for (j : 0 .. NODES - 1) { set = set | (me.reported[j] > 0 && me.reported[j] <= me.term) << j }
    i = myLead.configAt[arg];
    if
    :: (HaveAllReplied(i) || me.isSettled) && IsTermConfirmed(i) ->
        printf("%d ends its repair with %d entries\n", self, arg);
        reach(RepairBeforeWait, !me.isSettled);
        reach(RepairAfterWait, !HaveAllReplied(i));
        reach(RepairInJoint, i == JOINT);
        me.last = (Contains(self, me.term, arg) -> me.last : arg);
        me.lastTerm = (me.last == arg -> myLead.termAt[arg] : me.lastTerm);
        PersistRemoval();
        me.isTermUnknown = 0;
        ForgetRepair();
        CollectReports();
        CheckCommitted()
    :: else
    fi
}

#define Step(action) d_step { action; arg = 0; i = 0; j = 0; set = 0 }

proctype Core(byte self) {
    do
    :: atomic { MayWin -> Step(Win()) }
    :: atomic { Choose(MayCommit); Step(Commit()) }
    :: atomic { Choose(MayEndRepair); Step(EndRepair()) }
    :: atomic { Choose(MayVoteFor); Step(Vote()) }
    :: atomic { Choose(MayAppend); Step(Append()) }
    :: atomic { MayPropose -> Step(Propose()) }
    :: atomic { MayChange -> Step(Change()) }
    :: atomic { Choose(MayMeet); Step(Meet()) }
    :: atomic { MayLengthen -> Step(Lengthen()) }
    :: atomic { MayWait -> Step(Wait()) }
    :: atomic { Choose(MayCampaign); Step(Campaign()) }
    :: atomic { MayLoseTail -> Step(LoseTail()) }
    :: atomic { MayLoseLog -> Step(LoseLog()) }
    od
}

init {
    atomic {
        lead[1].configAt[1] = FIRST_CONFIG;
        lead[1].termAt[1] = 1;
        lead[1].leader = 0;
        lead[1].last = 1;
        lead[1].commit = 1;
        for (i : 0 .. NODES - 1) {
            node[i].term = 1;
            node[i].lastTerm = 1;
            node[i].last = 1;
            run Core(i)
        }
        i = 0
    }
}
