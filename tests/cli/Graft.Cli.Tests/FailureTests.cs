using System.Collections.Immutable;
using System.Text.Json;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli.Tests;

public sealed class FailureTests
{
    private static readonly SeedList Seeds = SeedList.Choose(["127.0.0.1:8081"], new TestTerminal().Terminal);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private const string NotUnderstood = "the node is incompatible with this version of graft";

    private static readonly string[] Names = ["ann", "bob", "eve"];
    private static readonly GroupInfo Seen = new(
        new Term(7),
        null,
        new LogIndex(4217),
        new LogIndex(3),
        Membership.Of(1, 2, 3),
        []
    );

    [Fact]
    public void Without_a_quorum_nothing_was_applied_and_it_may_be_tried_again()
    {
        Failure failure = Map(
            new RejectedException(RejectReason.NoLeader, "Timed out.") { LastError = "n1 says much." },
            CallKind.Write,
            Around(2)
        );

        Assert.Equal(
            """
            error: no leader is available right now                            [no-quorum]
              1 of 3 voters reachable; a quorum requires 2
              no response from ann (127.0.0.1:8080), eve (127.0.0.1:8082)
              check whether those nodes are running, possibly at another address:
                graft help no-quorum
              outcome: NOT applied
              try: graft status -c 127.0.0.1:8081

            """,
            FailureText.ForPeople(failure)
        );
        Assert.Equal(
            """{"error":{"code":"no-quorum","message":"no leader is available right """
                + """now","outcome":"not-applied","retryable":true,"facts":["1 of 3 voters reachable; a quorum """
                + """requires 2","no response from ann (127.0.0.1:8080), eve (127.0.0.1:8082)","check whether """
                + """those nodes are running, possibly at another address: graft help no-quorum"],"hints":"""
                + """["graft status -c 127.0.0.1:8081"]}}"""
                + "\n",
            FailureText.ForScripts(failure)
        );
    }

    [Fact]
    public void A_failed_election_among_reachable_voters_is_explained_by_name()
    {
        Failure failure = Map(
            new RejectedException(RejectReason.NoLeader, "Timed out.") { LastError = "n3 has no connection to n2." },
            CallKind.Write,
            Around(1, 2, 3)
        );

        Assert.Equal(["3 of 3 voters reachable; a quorum requires 2", "eve has no connection to bob"], failure.Facts);
        Assert.Equal(["graft doctor -c 127.0.0.1:8081"], failure.Hints);
    }

    [Fact]
    public void A_read_without_a_quorum_suggests_stale_consistency()
    {
        Failure failure = Map(new ReadFailedException(RejectReason.TimedOut, "In vain."), CallKind.Read, Around(2));

        Assert.Equal(FailureCode.NoQuorum, failure.Code);
        Assert.Equal(Outcome.None, failure.Outcome);
        Assert.Contains(failure.Hints, hint => hint.Contains("--consistency stale", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(ReadConsistencyKind.Linearizable, true, 1, 2, 3)]
    [InlineData(ReadConsistencyKind.Linearizable, true, 1, 2)]
    [InlineData(ReadConsistencyKind.Linearizable, false, 2, 3)]
    [InlineData(ReadConsistencyKind.Linearizable, false, 1)]
    [InlineData(ReadConsistencyKind.Local, true, 2)]
    [InlineData(null, false, 1, 2, 3)]
    public void An_unfinished_read_is_a_timeout_unless_it_needs_a_leader_and_has_none(
        ReadConsistencyKind? level,
        bool isTimeout,
        params int[] up
    )
    {
        var thrown = new ReadFailedException(RejectReason.TimedOut, "Timed out.") { UnfinishedLevel = level };

        Failure failure = Map(thrown, CallKind.Read, LedByFirst(up));

        Assert.Equal(isTimeout ? FailureCode.Error : FailureCode.NoQuorum, failure.Code);
        Assert.Equal(isTimeout, failure.Facts[^1].Contains("increase --timeout", StringComparison.Ordinal));
    }

    [Fact]
    public void An_interrupted_read_distinguishes_its_cause_from_the_current_state()
    {
        var thrown = new ReadFailedException(RejectReason.TimedOut, "Timed out.");

        Failure failure = Map(thrown, CallKind.Read, LedByFirst(1, 2, 3));

        Assert.Equal(FailureCode.NoQuorum, failure.Code);
        Assert.Contains("was unavailable, but a leader responds now", failure.Facts[^1], StringComparison.Ordinal);
    }

    [Fact]
    public void A_write_that_times_out_in_the_leaders_queue_is_not_reported_as_a_missing_leader()
    {
        var thrown = new RejectedException(RejectReason.TimedOut, "Timed out.");

        Failure failure = Map(thrown, CallKind.Write, LedByFirst(1, 2, 3));

        Assert.Equal("the leader did not accept the write in time", failure.Message);
        Assert.Equal(Outcome.NotApplied, failure.Outcome);
    }

    [Fact]
    public void A_write_to_a_forming_cluster_is_not_reported_as_a_missing_leader()
    {
        var thrown = new RejectedException(RejectReason.NoQuorum, $"n1: {StableText.Forming}.");

        Failure failure = Map(thrown, CallKind.Write, LedByFirst(1, 2, 3));

        Assert.Equal((FailureCode.NoQuorum, "the cluster is still forming"), (failure.Code, failure.Message));
        Assert.Equal("ann: The cluster is new", Assert.Single(failure.Facts));
    }

    [Fact]
    public void The_advice_for_an_unreachable_cluster_depends_on_the_connection_errors()
    {
        Failure failure = Map(new ReadFailedException(RejectReason.TimedOut, "Timed out."), CallKind.Read, null);
        var waiting = new HelloRefusal(RefusalCode.NotReady, 0, 0, WaitingCall.Refusal);
        Failure Advise(IOException error, bool usesTls) =>
            FailureMap.WithConnectAdvice(failure, [error], Seeds, usesTls);

        Assert.Contains(
            "add --ca FILE",
            Advise(new HandshakeClosedException(""), false).Facts[^1],
            StringComparison.Ordinal
        );
        Assert.Contains(
            "remove --tls",
            Advise(new TlsMismatchException(TlsMismatch.NodeHasNoTls, ""), true).Facts[0],
            StringComparison.Ordinal
        );
        Assert.StartsWith(
            "graft bootstrap",
            Advise(new HelloRefusedException(Seeds.Addresses[0], waiting), false).Hints[0],
            StringComparison.Ordinal
        );
        Assert.Contains("--cert", Advise(new HandshakeClosedException(""), true).Facts[^1], StringComparison.Ordinal);
        Assert.Same(failure, Advise(new IOException("Connection refused."), false));
    }

    [Fact]
    public void An_unreachable_cluster_lists_the_addresses_tried()
    {
        Failure failure = Map(new RejectedException(RejectReason.TimedOut, "In vain."), CallKind.Write, null);

        Assert.Equal(FailureCode.Unreachable, failure.Code);
        Assert.Equal("no cluster member is reachable", failure.Message);
        Assert.Equal(["tried 127.0.0.1:8081 (from -c)", "In vain"], failure.Facts);
        Assert.Equal(Outcome.NotApplied, failure.Outcome);
    }

    [Fact]
    public void A_write_that_was_sent_and_not_confirmed_is_unknown_and_not_to_be_repeated()
    {
        Failure failure = Map(new UnknownOutcomeException("The leader went away.", default), CallKind.Write, null);

        Assert.Equal(FailureCode.UnknownOutcome, failure.Code);
        Assert.Equal(Outcome.Unknown, failure.Outcome);
        Assert.False(failure.IsRetryable);
        Assert.Contains("UNKNOWN", FailureText.ForPeople(failure), StringComparison.Ordinal);
    }

    [Fact]
    public void An_unknown_outcome_names_the_command_that_resolves_it()
    {
        Failure failure = Map(new UnknownOutcomeException("Lost.", new WriteId(default, 12, 3)), CallKind.Write, null);

        Assert.StartsWith("graft command --resolve 12/3 -c ", failure.Hints[^1], StringComparison.Ordinal);
    }

    [Fact]
    public void Suggested_commands_have_all_addresses_and_the_context()
    {
        SeedList seeds = SeedList.Choose(["a:1,b:2"], new TestTerminal().Terminal) with
        {
            ContextFlags = " --context prod",
        };
        Exception[] errors =
        [
            new UnknownOutcomeException("Lost.", new WriteId(default, 12, 3)),
            new RejectedException(RejectReason.DiskFull, "Full."),
        ];

        string[] hints =
        [
            .. errors.SelectMany(each => FailureMap.Of(each, CallKind.Write, seeds, Timeout, null)!.Hints),
        ];

        Assert.Equal(3, hints.Length);
        Assert.All(hints, static hint => Assert.EndsWith(" -c a:1,b:2 --context prod", hint, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(RejectReason.DiskFull, 6)]
    [InlineData(RejectReason.TooLarge, 6)]
    [InlineData(RejectReason.OtherCluster, 6)]
    [InlineData(RejectReason.Malformed, 6)]
    [InlineData(RejectReason.KeyReused, 6)]
    [InlineData(RejectReason.NoSuchGroup, 10)]
    [InlineData(RejectReason.TimedOut, 5)]
    [InlineData(RejectReason.Stopping, 5)]
    public void Each_rejection_has_its_exit_code(RejectReason reason, int expected)
    {
        Assert.Equal(expected, (int)Map(new RejectedException(reason, "Why."), CallKind.Write, Around(2)).Code);
    }

    [Theory]
    [InlineData("n3 hasn't answered lately. Nothing was changed.", true, "refused", "leadership was not transferred")]
    [InlineData("n1: The statement has too many joins.", false, "refused", "the cluster rejected the request")]
    [InlineData("n1: The body is not a transfer that this version knows.", true, "incompatible", NotUnderstood)]
    [InlineData("Method 9 is unknown; this node may be older than its caller.", false, "incompatible", NotUnderstood)]
    public void Only_an_unparsable_request_is_reported_as_incompatible(
        string why,
        bool isTransfer,
        string code,
        string message
    )
    {
        CallKind kind = isTransfer ? CallKind.Transfer : CallKind.Write;

        Failure failure = Map(new RejectedException(RejectReason.Malformed, why), kind, null);

        Assert.Equal((code, message), (FailureText.NameOf(failure.Code), failure.Message));
        Assert.Equal([why[..^1]], failure.Facts);
    }

    [Fact]
    public void Every_reason_has_a_message_and_every_code_a_name()
    {
        foreach (RejectReason reason in Enum.GetValues<RejectReason>())
        {
            Assert.NotEmpty(Map(new RejectedException(reason, "Why."), CallKind.Write, Around(2)).Message);
        }

        foreach (FailureCode code in Enum.GetValues<FailureCode>())
        {
            Assert.NotEmpty(FailureText.NameOf(code));
        }
    }

    [Fact]
    public void Other_exceptions_are_bugs_and_are_not_hidden()
    {
        Assert.Null(FailureMap.Of(new InvalidOperationException(), CallKind.Read, Seeds, Timeout, null));
    }

    [Fact]
    public void A_change_of_members_that_is_refused_says_why()
    {
        Failure failure = Map(
            new MembershipRefusedException(
                MembershipRefusal.NotMember,
                "n9 is not a member.",
                new LogIndex(4),
                new NodeId(1)
            ),
            CallKind.Members,
            null
        );

        Assert.Equal(FailureCode.Refused, failure.Code);
        Assert.Equal(["n9 is not a member"], failure.Facts);
    }

    [Fact]
    public void Long_facts_are_wrapped_and_commands_are_not()
    {
        string fact = string.Join(' ', Enumerable.Repeat("word", 30));
        string command = $"graft {fact}";

        string text = FailureText.ForPeople(new Failure(FailureCode.Error, fact) { Facts = [fact], Hints = [command] });

        Assert.Contains($"  try: {command}\n", text, StringComparison.Ordinal);
        Assert.All(
            text.Split('\n').Where(static line => !line.Contains("try:", StringComparison.Ordinal)),
            static line => Assert.InRange(line.Length, 0, 78)
        );
    }

    [Fact]
    public void An_error_of_sql_points_at_the_word()
    {
        Failure failure = FailureMap.OfSql(
            new SqlFailure(0, 1, "near \"FORM\": syntax error"),
            "SELECT name FORM users",
            Outcome.NotApplied
        );

        Assert.Equal(
            """
            error: near "FORM": syntax error                                         [sql]
              SELECT name FORM users
                          ^
              outcome: NOT applied

            """,
            FailureText.ForPeople(failure)
        );
    }

    [Theory]
    [InlineData("SELECT 1,\n  2 FORM t", "near \"FORM\": syntax error", "  2 FORM t|    ^")]
    [InlineData("SELECT x FORM FORM", "near \"FORM\": syntax error", "SELECT x FORM FORM")]
    [InlineData("SELECT x FROM t\nWHERE y", "no such table: t", "SELECT x FROM t ...")]
    [InlineData("", "no such table: t", "")]
    public void The_error_position_is_shown_if_unambiguous(string sql, string message, string expected)
    {
        Assert.Equal(expected, string.Join('|', SqlExcerpt.Of(sql, message)));
    }

    [Fact]
    public void An_error_position_in_a_long_line_is_scrolled_into_view()
    {
        ImmutableArray<string> shown = SqlExcerpt.Of(new string('x', 500) + " FORM t", "near \"FORM\": syntax error");

        Assert.Equal('F', shown[0][shown[1].IndexOf('^', StringComparison.Ordinal)]);
    }

    [Theory]
    [InlineData("", "", "error: ")]
    [InlineData("1", "", "\e[31m\e[1merror:\e[0m ")]
    [InlineData("1", "1", "error: ")]
    public async Task Errors_are_red_when_colour_is_enabled(string forced, string refused, string expected)
    {
        var graft = new TestTerminal { Variables = { ["CLICOLOR_FORCE"] = forced, ["NO_COLOR"] = refused } };

        Assert.StartsWith(expected, (await graft.ExpectAsync(2, "statu")).Error, StringComparison.Ordinal);
        Assert.StartsWith(
            "{\"error\"",
            (
                await new TestTerminal { Variables = { ["CLICOLOR_FORCE"] = forced } }.ExpectAsync(2, "statu", "--json")
            ).Error,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void States_are_in_colours_and_names_are_not()
    {
        Assert.Equal(
            "c2a  \e[32mHEALTHY\e[0m  1/1\n\nHEALTHY  leader",
            AnsiColor.Of("c2a  HEALTHY  1/1\n\nHEALTHY  leader")
        );
        Assert.Equal("\e[33m  warn  \e[0mn1 FAIL\n", AnsiColor.Of("  warn  n1 FAIL\n"));
    }

    private static LeaderlessView LedByFirst(params int[] up)
    {
        GroupInfo led = Seen with { Leader = new NodeId(1) };
        return new(led, [.. Around(up).Members.Select(row => row.Answer is null ? row : row with { Answer = led })]);
    }

    private static LeaderlessView Around(params int[] up) =>
        new(
            Seen,
            [
                .. Seen
                    .Membership.Members.ToArray()
                    .Select(
                        (member, at) =>
                            new LeaderlessView.Row(
                                member,
                                Names[at],
                                $"127.0.0.1:{8080 + at}",
                                up.Contains(at + 1) ? Seen : null
                            )
                    ),
            ]
        );

    private static Failure Map(Exception thrown, CallKind kind, LeaderlessView? seen)
    {
        Failure failure = FailureMap.Of(thrown, kind, Seeds, Timeout, seen)!;
        using JsonDocument line = JsonDocument.Parse(FailureText.ForScripts(failure));
        Assert.Equal(failure.Message, line.RootElement.GetProperty("error").GetProperty("message").GetString());
        return failure;
    }
}
