using System.Collections.Immutable;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// Maps client exceptions to user-facing failures. Makes no network calls: the caller supplies any cluster state.
/// </summary>
internal static class FailureMap
{
    private static readonly TlsAdvice TlsAdvice = new(
        "add --ca FILE, or --tls if the system trusts the node's certificate",
        "remove --tls, --ca and --cert",
        "--ca FILE",
        "--cert and --key"
    );

    /// <summary>Whether querying the cluster's state would help to diagnose the exception.</summary>
    internal static bool NeedsClusterState(Exception thrown) =>
        thrown switch
        {
            GraftException { IsTlsMismatch: true } => false,
            ReadFailedException read => IsLeaderless(read.Reason),
            RejectedException rejected => IsLeaderless(rejected.Reason),
            _ => false,
        };

    /// <param name="thrown">The exception that the call threw.</param>
    /// <param name="kind">The kind of call.</param>
    /// <param name="seeds">The addresses that were contacted.</param>
    /// <param name="timeout">The call's timeout.</param>
    /// <param name="seen">
    /// The cluster state that the members reported afterwards, or null if none responded or none was queried.
    /// </param>
    /// <returns>Null if the exception is unexpected, which indicates a bug.</returns>
    internal static Failure? Of(Exception thrown, CallKind kind, SeedList seeds, TimeSpan timeout, LeaderlessView? seen)
    {
        Outcome unchanged = kind == CallKind.Read ? Outcome.None : Outcome.NotApplied;
        string status = $"graft status{seeds.ExplicitSuffix}";
        switch (thrown)
        {
            case FailureException known:
                return known.Failure;
            case GraftException { IsOlderRelease: true } or OlderReleaseException:
                return new Failure(FailureCode.Incompatible, "the node is too old for this version of graft")
                {
                    Facts = [Sentence(thrown.Message)],
                    Outcome = unchanged,
                    Hints = ["graft help upgrade"],
                };
            case MembershipRefusedException { Reason: RejectReason.MembersRefused } refused:
                return new Failure(FailureCode.Refused, "the membership change was rejected")
                {
                    Facts = [Sentence(refused.Message)],
                    Outcome = unchanged,
                    Hints = [$"graft member list{seeds.ExplicitSuffix}"],
                };
            case UnknownOutcomeException unknown:
                string resolve = $"graft command --resolve {unknown.Write.Session}/{unknown.Write.Sequence}";
                bool isResolvable = kind == CallKind.Write && unknown is { Write.Session: not 0, IsForgotten: false };
                return OfUnknown(
                    unknown,
                    kind,
                    timeout,
                    isResolvable ? [status, $"{resolve}{seeds.ExplicitSuffix}"] : [status]
                );
            case ReadFailedException { Reason: RejectReason.TimedOut, UnfinishedLevel: null } interrupted
                when seen is not null && HasLeader(seen):
                // A node failed, or an outage has just ended. Scripts rely on this exit code to retry.
                return new Failure(FailureCode.NoQuorum, "the read was interrupted")
                {
                    Facts =
                    [
                        NodeNames.In(Detail(interrupted), seen),
                        "a node or the quorum was unavailable, but a leader responds now; retry the read",
                    ],
                    Outcome = unchanged,
                    IsRetryable = true,
                    Hints = [status],
                };
            case ReadFailedException { Reason: RejectReason.TimedOut } slow
                when seen is not null && (slow.UnfinishedLevel == ReadConsistencyKind.Local || HasLeader(seen)):
                return new Failure(FailureCode.Error, "the read did not finish in time")
                {
                    Facts =
                    [
                        NodeNames.In(Detail(slow), seen),
                        "if the query is slow, increase --timeout or optimize the query",
                    ],
                    Outcome = unchanged,
                    IsRetryable = true,
                    Hints = [status],
                };
            case RejectedException { Reason: RejectReason.TimedOut } queued
                when kind == CallKind.Write && seen is not null && HasLeader(seen):
                // Scripts rely on this exit code to retry a write that had no effect.
                return new Failure(FailureCode.NoQuorum, "the leader did not accept the write in time")
                {
                    Facts = [NodeNames.In(Detail(queued), seen), "retry the write, or increase --timeout"],
                    Outcome = unchanged,
                    IsRetryable = true,
                    Hints = [status],
                };
            case ReadFailedException failed when IsLeaderless(failed.Reason):
                return Leaderless(Detail(failed), unchanged, seeds, seen, kind);
            case RejectedException { Reason: RejectReason.Unauthorized } refused:
                return new Failure(FailureCode.Auth, "access denied")
                {
                    Facts = [Sentence(refused.Message)],
                    Outcome = unchanged,
                    Hints = ["graft help security"],
                };
            case RejectedException early when NodeErrorText.IsForming(early):
                return new Failure(FailureCode.NoQuorum, "the cluster is still forming")
                {
                    Facts = [seen is null ? Detail(early) : NodeNames.In(Detail(early), seen)],
                    Outcome = unchanged,
                    IsRetryable = true,
                    Hints = [status],
                };
            case RejectedException rejected when IsLeaderless(rejected.Reason):
                return Leaderless(Detail(rejected), unchanged, seeds, seen, kind);
            case OverloadedException busy:
                return new Failure(FailureCode.Refused, "the cluster is overloaded")
                {
                    Facts = [Sentence(busy.Message)],
                    Outcome = unchanged,
                    IsRetryable = true,
                };
            case RejectedException rejected:
                return new Failure(
                    IsVersionMismatch(rejected) ? FailureCode.Incompatible : FailureCode.Refused,
                    IsVersionMismatch(rejected)
                        ? "the node is incompatible with this version of graft"
                        : Describe(kind == CallKind.Transfer ? RejectReason.TransferFailed : rejected.Reason)
                )
                {
                    Facts = [Sentence(rejected.Message)],
                    Outcome = unchanged,
                    IsRetryable =
                        rejected.Reason
                            is RejectReason.DiskFull
                                or RejectReason.Superseded
                                or RejectReason.TransferFailed,
                    Hints = [NodeErrorText.NeedsDatabaseName(rejected) ? "choose one with --database NAME" : status],
                };
            case ReadFailedException { Reason: RejectReason.Superseded } lost:
                return new Failure(FailureCode.Refused, "the write that this read depends on was lost")
                {
                    Facts = [Sentence(lost.Message)],
                };
            case ReadFailedException failed:
                return new Failure(FailureCode.Error, Describe(failed.Reason))
                {
                    Facts = [Sentence(failed.Message)],
                    IsRetryable = true,
                    Hints = [status],
                };
            case QueryFailedException failed:
                return new Failure(FailureCode.Error, "the state machine failed to run the query")
                {
                    Facts = [Sentence(failed.Message)],
                };
            case SqlFormatException unreadable:
                return new Failure(FailureCode.Incompatible, "this version of graft can't parse the response")
                {
                    Facts = [Sentence(unreadable.Message)],
                };
            case OperationCanceledException:
                return new Failure(FailureCode.Interrupted, "interrupted")
                {
                    Outcome = kind == CallKind.Read ? Outcome.None : Outcome.Unknown,
                };
            default:
                return null;
        }
    }

    /// <summary>Adds advice to the failure of a call that reached no member.</summary>
    /// <param name="failure">The failure.</param>
    /// <param name="connectErrors">The error of the last connection attempt to each node.</param>
    /// <param name="seeds">The addresses that were contacted.</param>
    /// <param name="usesTls">Whether the call used TLS.</param>
    internal static Failure WithConnectAdvice(
        Failure failure,
        IOException[] connectErrors,
        SeedList seeds,
        bool usesTls
    )
    {
        if (failure.Code != FailureCode.Unreachable)
        {
            return failure;
        }

        if (
            connectErrors is [TlsMismatchException first, ..]
            && Array.TrueForAll(connectErrors, static error => error is TlsMismatchException)
        )
        {
            (string cause, string remedy) = TlsAdvice.Explain(first.Mismatch);
            return failure with
            {
                Message = cause,
                Facts = [remedy, .. failure.Facts],
                IsRetryable = false,
                Hints = [],
            };
        }

        string? advice = TlsAdvice.Suggest(connectErrors, usesTls);
        return advice is not null ? failure with { Facts = failure.Facts.Add(advice), Hints = [] }
            : connectErrors.Any(NodeErrorText.IsWaitingForCluster)
                ? failure with
                {
                    Hints = [$"graft bootstrap{seeds.CommandSuffix}"],
                }
            : failure;
    }

    /// <summary>Whether a process accepted one of the connections, and then the handshake failed.</summary>
    internal static bool HasHandshakeError(IOException[] connectErrors) =>
        TlsAdvice.Suggest(connectErrors, usesTls: false) is not null;

    /// <summary>Replaces the node IDs in the facts of a failure with the members' names.</summary>
    internal static Failure WithNames(Failure failure, GroupInfo group)
    {
        (NodeId, string)[] names =
        [
            .. group.Addresses.Select(static row => (row.Node, NodeAddress.Divide(row.Address).Name)),
        ];
        return failure with { Facts = [.. failure.Facts.Select(fact => NodeIdText.Replace(fact, names))] };
    }

    /// <summary>Creates the failure for a SQLite error in a response.</summary>
    /// <param name="failure">The SQLite error.</param>
    /// <param name="sql">The SQL text that contains the statement.</param>
    /// <param name="outcome">The outcome of the other statements.</param>
    internal static Failure OfSql(SqlFailure failure, string sql, Outcome outcome) =>
        new(NodeErrorText.IsMissingPermission(failure) ? FailureCode.Auth : FailureCode.Sql, failure.Message)
        {
            Facts = SqlExcerpt.Of(sql[SqlScript.StartOf(sql)..], failure.Message),
            Hints = DatabaseStatements.HintsFor(sql),
            Outcome = outcome,
        };

    /// <summary>Describes a SQL error of a request whose statements may have run outside a transaction.</summary>
    internal static Failure OfStatements(SqlAnswer response, SqlFailure failure, string sql, bool mayUseFail = true)
    {
        bool hasStopped = response.RolledBackFrom is not null;
        response = response.WithoutRolledBack();
        bool mayKeepRows = mayUseFail && KeptRows.HasConflict(response);
        Outcome outcome =
            response.Refusal is null && response.Results.Any(static result => result is not SqlFailure)
                ? Outcome.Partial
            : mayKeepRows ? Outcome.PossiblyPartial
            : Outcome.NotApplied;
        Failure error = OfSql(failure, sql, outcome);
        error = hasStopped
            ? error with
            {
                Facts =
                [
                    .. error.Facts,
                    "a statement failed in a transaction, which was rolled back; the later statements didn't run",
                ],
            }
            : error;
        if (response.Results is [.., SqlFailure last] && last.Message == SqlErrors.DropAfterFailure)
        {
            error = error with
            {
                Facts = [.. error.Facts, "a drop was refused because of this error; the later statements didn't run"],
            };
        }

        return mayKeepRows ? error with { Facts = [.. error.Facts, KeptRows.Explanation] } : error;
    }

    private static Failure OfUnknown(
        UnknownOutcomeException unknown,
        CallKind kind,
        TimeSpan timeout,
        ImmutableArray<string> hints
    ) =>
        unknown.IsAnswerLost
            ? new Failure(FailureCode.Error, "the write was executed, but its result was lost")
            {
                Facts = [Sentence(unknown.Message), "a statement may have failed; check the data before you retry"],
                Outcome = Outcome.Unknown,
            }
            : new Failure(
                FailureCode.UnknownOutcome,
                $"{(kind == CallKind.Write ? "the write" : "the request")} was sent but not acknowledged within "
                    + $"{Durations.Format(timeout)}"
            )
            {
                Facts = [Sentence(unknown.Message)],
                Outcome = Outcome.Unknown,
                Hints = hints,
            };

    private static Failure Leaderless(
        string detail,
        Outcome outcome,
        SeedList seeds,
        LeaderlessView? seen,
        CallKind kind
    )
    {
        if (seen is null)
        {
            return new Failure(FailureCode.Unreachable, "no cluster member is reachable")
            {
                Facts = [$"tried {seeds} ({seeds.Origin})", detail],
                Outcome = outcome,
                IsRetryable = true,
                Hints = seeds.IsDefault ? [$"graft start {SeedList.Default}"] : [],
            };
        }

        HealthReport health = ClusterHealth.Of(seen);
        string[] down = [.. seen.Missing.Select(static row => row.Described)];
        bool isQuorumUp = health.Up >= health.Needed;
        ImmutableArray<string> facts =
        [
            $"{health.Up} of {Words.Count(health.Voters, "voter")} reachable; a quorum requires {health.Needed}",
            .. down.Length > 0 ? [$"no response from {string.Join(", ", down)}"] : Array.Empty<string>(),
            // Without a quorum, the nodes' detailed messages only repeat the line above.
            isQuorumUp
                ? NodeNames.In(detail, seen)
                : $"check whether {(down.Length == 1 ? "that node is" : "those nodes are")} running, possibly "
                    + "at another address: graft help no-quorum",
        ];
        ImmutableArray<string> hints =
        [
            isQuorumUp ? $"graft doctor{seeds.ExplicitSuffix}" : $"graft status{seeds.ExplicitSuffix}",
        ];
        return new Failure(FailureCode.NoQuorum, "no leader is available right now")
        {
            Facts = facts,
            Outcome = outcome,
            IsRetryable = true,
            Hints =
                kind == CallKind.Read
                    ? hints.Add($"graft query --consistency stale{seeds.ExplicitSuffix} \"...\"")
                    : hints,
        };
    }

    // A follower may still name a leader that has failed, so require the leader's own response.
    private static bool HasLeader(LeaderlessView seen) =>
        seen.Members.Any(static row => row.Answer?.Leader == row.Member.Id)
        && ClusterHealth.Of(seen) is var health
        && health.Up >= health.Needed;

    private static bool IsLeaderless(RejectReason reason) =>
        reason
            is RejectReason.NotLeader
                or RejectReason.NoLeader
                or RejectReason.NoQuorum
                or RejectReason.TimedOut
                or RejectReason.Stopping;

    private static bool IsVersionMismatch(RejectedException rejected) =>
        rejected.Reason == RejectReason.NoSuchGroup || NodeErrorText.IsNotUnderstood(rejected);

    private static string Describe(RejectReason reason) =>
        reason switch
        {
            RejectReason.TooLarge => "the request is too large for the cluster",
            RejectReason.DiskFull => "the leader's disk is full",
            RejectReason.OtherCluster => "the node at that address belongs to a different cluster",
            RejectReason.Removed => "the node at that address was removed from its cluster",
            RejectReason.ApplyHalted => "the node has stopped applying writes",
            RejectReason.TransferFailed => "leadership was not transferred",
            RejectReason.KeyReused => "a different write has already used the sequence number",
            RejectReason.SkipRefused => "the log entry can't be skipped",
            RejectReason.Superseded => "the leader was replaced before the write was replicated",
            _ => "the cluster rejected the request",
        };

    // The outcome is reported separately, so prefer the last node's response to the client library's summary.
    private static string Detail(GraftException failed) =>
        Sentence(failed.LastError is { Length: > 0 } last ? last : failed.Message);

    // Client library messages end with a period, but the lines in Failure.Facts don't.
    private static string Sentence(string message) => message.TrimEnd().TrimEnd('.');
}
