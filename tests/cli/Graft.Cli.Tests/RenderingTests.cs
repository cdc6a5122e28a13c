using System.Collections.Immutable;
using System.Text.Json;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli.Tests;

public sealed class RenderingTests
{
    private static readonly SqlRows Users = Rows(
        ["id", "name"],
        SqlValue.FromInteger(1),
        SqlValue.FromText("turing"),
        SqlValue.FromInteger(20),
        SqlValue.FromText("wide 漢字 ü"),
        SqlValue.Null,
        SqlValue.Null
    );

    [Fact]
    public void Numbers_are_right_aligned_and_text_left_aligned()
    {
        Assert.Equal(
            """
              ID  NAME
               1  turing
              20  wide 漢字 ü
            NULL  NULL

            """,
            RowsText.Table(Users, hasHeader: true)
        );
        Assert.StartsWith("   1  turing\n", RowsText.Table(Users, hasHeader: false), StringComparison.Ordinal);
    }

    [Fact]
    public void A_table_without_rows_has_its_header()
    {
        Assert.Equal("ID  NAME\n", RowsText.Table(Rows(["id", "name"]), hasHeader: true));
    }

    [Fact]
    public void Control_characters_in_cells_are_escaped()
    {
        Assert.Equal(
            "X\na\\n\\x1b[2Jb\n",
            RowsText.Table(Rows(["x"], SqlValue.FromText("a\n\e[2Jb")), hasHeader: true)
        );
    }

    [Fact]
    public void Csv_is_that_of_rfc_4180_and_tells_null_from_an_empty_text()
    {
        SqlRows rows = Rows(
            ["a", "b,c"],
            SqlValue.FromText("x\"y\nz"),
            SqlValue.FromText(""),
            SqlValue.Null,
            SqlValue.FromReal(1)
        );

        Assert.Equal(
            "a,\"b,c\"\r\n\"x\"\"y\nz\",\"\"\r\n,1.0\r\n",
            RowsText.Csv(rows, hasHeader: true, isForSheet: false)
        );
        Assert.StartsWith("\"x", RowsText.Csv(rows, hasHeader: false, isForSheet: false), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("=1+1", "'=1+1")]
    [InlineData("@SUM(A1)", "'@SUM(A1)")]
    [InlineData("-2+3", "'-2+3")]
    [InlineData("\t=1", "'\t=1")]
    [InlineData("\uFF1D1", "'\uFF1D1")]
    [InlineData("-12.5", "-12.5")]
    [InlineData("a=1", "a=1")]
    public void For_a_spreadsheet_no_text_is_a_formula(string text, string expected)
    {
        SqlRows rows = Rows(["a"], SqlValue.FromText(text));

        Assert.Equal($"{expected}\r\n", RowsText.Csv(rows, hasHeader: false, isForSheet: true));
        Assert.Equal($"{text}\r\n", RowsText.Csv(rows, hasHeader: false, isForSheet: false));
    }

    [Fact]
    public async Task Spreadsheet_output_has_exactly_one_BOM()
    {
        SqlRows rows = Rows(["a"], SqlValue.FromText("Zürich"));
        var terminal = new TestTerminal();
        await using var output = new ShellOutput(terminal.Terminal);

        await output.WriteSheetAsync("Zürich\r\n");
        await output.WriteSheetAsync("Genève\r\n");
        TableFormat sheet = TableFormat.Plain with { Format = OutputFormat.Sheet };
        string asked = AnswerText.Rows(new SqlAnswer([rows, rows], 0, null), sheet);
        string listed = sheet.Of(
            ["a"],
            [
                ["Zürich"],
            ]
        );

        Assert.Equal("\uFEFFZürich\r\nGenève\r\n", terminal.Out);
        Assert.Equal("\uFEFFa\r\nZürich\r\n\na\r\nZürich\r\n", asked);
        Assert.Equal("\uFEFFa\r\nZürich\r\n", listed);
    }

    [Fact]
    public void Control_characters_in_untrusted_text_are_escaped()
    {
        Assert.Equal(
            "CREATE TABLE t(\n\ta, b\\x1b[2J\\x9b1m)\r\n",
            PlainText.Of("CREATE TABLE t(\n\ta, b\e[2J\u009b1m)\r\n")
        );
        Assert.Equal("kept\\x0dgone", PlainText.Of("kept\rgone"));
        Assert.Contains(
            "no such table: x\\x1b[31m",
            FailureText.ForPeople(new Failure(FailureCode.Sql, "no such table: x\e[31m")),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Json_keeps_every_kind_of_value_apart()
    {
        SqlRows rows = Rows(
            ["v"],
            SqlValue.Null,
            SqlValue.FromInteger(long.MaxValue),
            SqlValue.FromReal(1),
            SqlValue.FromReal(double.PositiveInfinity),
            SqlValue.FromText("a\"ü"),
            SqlValue.FromBlob(new byte[] { 1, 2 })
        );

        string json = AnswerText.Json("QueryResult", new SqlAnswer([rows], 5, null), writer =>
            writer.WriteNumber("index", 7)
        );

        Assert.Equal(
            """{"apiVersion":"v1","kind":"QueryResult","columns":["v"],"types":["INTEGER"],"rows":[[null],["""
                + """9223372036854775807],[1.0],[{"$real":"Inf"}],["a\"ü"],[{"$blob":"AQI="}]],"index":7}"""
                + "\n",
            json
        );
    }

    [Fact]
    public void Multiple_results_form_one_JSON_document()
    {
        var answer = new SqlAnswer([new SqlChange(0, 3, 9), Rows(["n"], SqlValue.FromInteger(1))], 5, null);

        using JsonDocument json = JsonDocument.Parse(AnswerText.Json("CommandResult", answer, _ => { }));

        Assert.Equal(2, json.RootElement.GetProperty("results").GetArrayLength());
        Assert.Equal(3, json.RootElement.GetProperty("results")[0].GetProperty("rowsAffected").GetInt32());
    }

    [Fact]
    public void Results_have_an_empty_line_between_them()
    {
        SqlRows one = Rows(["n"], SqlValue.FromInteger(1));

        Assert.Equal(
            "N\n1\n\nN\n1\n",
            AnswerText.Rows(new SqlAnswer([one, new SqlChange(1, 1, 1), one], 5, null), TableFormat.Plain)
        );
    }

    [Fact]
    public void A_command_says_what_changed_and_where()
    {
        var answer = new SqlAnswer([new SqlChange(0, 1, 3), new SqlChange(0, 1, 4)], 5, null);

        Assert.Equal(
            "2 rows changed, last id 4; committed at index 4,218, 3.1 ms",
            CommandVerb.Summarize(answer, 4218, TimeSpan.FromMilliseconds(3.1))
        );
        Assert.Equal(
            "0 rows changed; committed at index 1, 1.0 ms",
            CommandVerb.Summarize(new SqlAnswer([], 5, null), 1, TimeSpan.FromMilliseconds(1))
        );
    }

    [Fact]
    public void A_healthy_cluster_on_one_screen()
    {
        Assert.Equal(
            """
            c2a  HEALTHY  3/3 voters up, tolerates 1 failure

            NODE  ROLE      VOTER  ADDRESS         INDEX  LAG         SEEN
            n1    leader    yes    127.0.0.1:8080  4,217    -          now
            n2    follower  yes    127.0.0.1:8081  4,217    0        50 ms
            n3    follower  yes    127.0.0.1:8082  4,215    2        60 ms
            n4    learner   no     -               3,416  801  down 14.2 s

            term 7   index 4,217   membership index 12
            next: restart n4. If its machine is permanently lost, remove the member: graft member remove n4

            """,
            StatusText.ForPeople(new ClusterId(42), View(3), MemberHealth.None, TableFormat.Plain)
        );
    }

    [Theory]
    [InlineData(3, "OK 3/3 voters up, tolerates 1 failure", "HEALTHY")]
    [InlineData(2, "WARNING degraded: 2/3 voters up, 2 needed", "DEGRADED")]
    [InlineData(1, "CRITICAL no-quorum: 1/3 voters up, 2 needed", "NO QUORUM")]
    public void A_check_is_one_line(int up, string expected, string word)
    {
        HealthReport health = ClusterHealth.Of(View(up), MemberHealth.None);

        Assert.Equal(expected, StatusCheck.Of(health).Summary);
        Assert.Equal(word, health.Word);
        Assert.Equal(up == 3, health.Passes);
    }

    [Fact]
    public void A_member_that_a_new_leader_has_not_heard_from_is_not_up()
    {
        MembersView view = View(3);

        HealthReport health = ClusterHealth.Of(
            view with
            {
                Members = view.Members.SetItem(2, view.Members[2] with { Phase = CatchUpPhase.Unheard }),
            },
            MemberHealth.None
        );

        Assert.Equal(("DEGRADED", 2), (health.Word, health.Up));
    }

    [Fact]
    public void A_member_never_heard_from_is_shown_as_down_without_an_index()
    {
        MembersView view = View(3);
        MemberView gone = view.Members[2] with
        {
            Phase = CatchUpPhase.Unheard,
            IsReachable = false,
            Match = LogIndex.Zero,
            Lag = 4217,
        };

        string table = MembersText.Table(view with { Members = view.Members.SetItem(2, gone) }, TableFormat.Plain);

        Assert.Matches("(?m)^n3 +follower +yes +127.0.0.1:8082 +- +- +down$", table);
    }

    [Theory]
    [InlineData("lag")]
    [InlineData("trails-by")]
    public void The_lag_column_has_two_names_and_keeps_its_csv_header(string column)
    {
        TableFormat table = TableFormat.Plain with { Columns = [column] };

        Assert.StartsWith("LAG\n", MembersText.Table(View(3), table), StringComparison.Ordinal);
        Assert.StartsWith(
            "trails_by\r\n",
            MembersText.Table(View(3), table with { Format = OutputFormat.Csv }),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void A_table_shows_the_requested_columns_or_those_that_fit()
    {
        string[] header = ["node", "?>index", "?seen", "+trails by"];
        string[][] rows =
        [
            ["ann", "1,234", "now", "0"],
        ];

        Assert.Equal("NODE  INDEX  SEEN\nann   1,234  now\n", TableFormat.Plain.Of(header, rows));
        Assert.Equal(
            "NODE\nann\n(2 columns hidden, use -o wide)\n",
            (TableFormat.Plain with { Screen = static () => (8, 25) }).Of(header, rows)
        );
        Assert.Equal(
            "NODE  INDEX  SEEN  TRAILS BY\nann   1,234  now   0\n",
            (TableFormat.Plain with { Format = OutputFormat.Wide, Screen = static () => (8, 25) }).Of(header, rows)
        );
        Assert.Equal(
            "trails_by,index\r\n0,1234\r\n",
            (TableFormat.Plain with { Format = OutputFormat.Csv, Columns = ["Trails-By", "index"] }).Of(header, rows)
        );
        Assert.Contains(
            "unknown column 'nod'",
            Assert
                .Throws<FailureException>(() => (TableFormat.Plain with { Columns = ["nod"] }).Of(header, rows))
                .Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Watching_the_status_keeps_a_history()
    {
        var trail = new StatusHistory();
        DateTimeOffset start = new(2026, 11, 21, 12, 0, 0, TimeSpan.Zero);
        trail.Record(start, View(3));
        trail.Record(start.AddSeconds(1), View(3) with { Last = new LogIndex(4227) });
        trail.Record(start.AddSeconds(2), null);

        string shown = trail.ToString();

        Assert.Contains("\nentries/s       0  #_\n", shown, StringComparison.Ordinal);
        Assert.Contains("127.0.0.1:8080 is the leader (term 7)", shown, StringComparison.Ordinal);
        Assert.Contains("is no longer responding as leader", shown, StringComparison.Ordinal);
        Assert.Equal("_.-=#", StatusHistory.Line([0, 1, 2, 3, 4]));
        Assert.Equal("__", StatusHistory.Line([0, 0]));
    }

    [Fact]
    public void Watching_through_a_pipe_prints_one_line_per_update()
    {
        Assert.Equal(
            "2026-11-21T12:00:31Z HEALTHY leader=127.0.0.1:8080 term=7 index=4217 tolerance=1 maxlag=801",
            StatusText.Line(new DateTimeOffset(2026, 11, 21, 12, 0, 31, TimeSpan.Zero), View(3), MemberHealth.None)
        );
    }

    [Fact]
    public void Without_a_leader_the_screen_says_who_is_missing_and_what_works_still()
    {
        LeaderlessView view = Leaderless(1);

        string shown = StatusText.ForPeople(new ClusterId(42), view, TableFormat.Plain);

        Assert.StartsWith("c2a  NO QUORUM  1/3 voters up, 2 needed\n", shown, StringComparison.Ordinal);
        Assert.Contains("--consistency stale", shown, StringComparison.Ordinal);
        Assert.Contains(
            "check whether 127.0.0.1:2 and 127.0.0.1:3 are running, possibly at another address: graft help no-quorum",
            shown,
            StringComparison.Ordinal
        );
        Assert.Equal("CRITICAL no-quorum: 1/3 voters up, 2 needed", StatusCheck.Of(ClusterHealth.Of(view)).Summary);
        using JsonDocument json = JsonDocument.Parse(StatusText.Json(new ClusterId(42), view));
        Assert.Equal("no-quorum", json.RootElement.GetProperty("health").GetString());
        Assert.Equal(
            [true, false, false],
            json.RootElement.GetProperty("members")
                .EnumerateArray()
                .Select(static member => member.GetProperty("reachable").GetBoolean())
        );
    }

    [Fact]
    public void A_leader_is_assumed_if_a_reachable_member_reports_one()
    {
        LeaderlessView lost = Leaderless(1);
        LeaderlessView slow = lost with { Seen = lost.Seen with { Leader = new NodeId(2) } };

        Assert.False(lost.HearsLeader);
        Assert.True(slow.HearsLeader);
    }

    [Fact]
    public void A_quorum_without_a_leader_is_reported_as_no_leader()
    {
        LeaderlessView view = Leaderless(3);

        Assert.Contains(
            "NO LEADER  3/3 voters up, 2 needed",
            StatusText.ForPeople(new ClusterId(42), view, TableFormat.Plain),
            StringComparison.Ordinal
        );
        Assert.Equal("CRITICAL no-leader: 3/3 voters up, 2 needed", StatusCheck.Of(ClusterHealth.Of(view)).Summary);
    }

    [Fact]
    public void The_members_are_the_same_in_every_format()
    {
        using JsonDocument status = JsonDocument.Parse(StatusText.Json(new ClusterId(42), View(2), MemberHealth.None));
        Assert.Equal("degraded", status.RootElement.GetProperty("health").GetString());
        Assert.Equal("127.0.0.1:8081", status.RootElement.GetProperty("members")[1].GetProperty("address").GetString());
        Assert.Contains(
            "\nn3,follower,yes,127.0.0.1:8082,4215,2,60 ms\r\n",
            MembersText.Table(View(2), TableFormat.Plain with { Format = OutputFormat.Csv }),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void The_configuration_JSON_has_the_expected_property_names()
    {
        using JsonDocument json = JsonDocument.Parse(ConfigurationVerb.Render(View(3), isIndented: true));

        JsonElement peer = json.RootElement.GetProperty("Peers").GetProperty("n2");
        Assert.Equal("n2", peer.GetProperty("Id").GetString());
        Assert.Equal("127.0.0.1:8081", peer.GetProperty("Host").GetString());
        Assert.True(peer.GetProperty("Active").GetBoolean());
        Assert.False(json.RootElement.GetProperty("Peers").GetProperty("n4").GetProperty("Active").GetBoolean());
        Assert.Equal("n1", json.RootElement.GetProperty("LeaderId").GetString());
        Assert.Contains(
            "\n\t\"Peers\": {\n\t\t\"n1\": {",
            ConfigurationVerb.Render(View(3), isIndented: true),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("n2")]
    [InlineData("127.0.0.1:8081")]
    public void A_member_is_found_by_its_id_and_by_its_address(string name)
    {
        Assert.Equal(new NodeId(2), NodeNames.FindMember(View(3), name).Node);
    }

    [Fact]
    public void An_unknown_member_is_rejected_with_the_member_list()
    {
        Failure failure = Assert
            .Throws<FailureException>(() => NodeNames.FindMember(View(3), "127.0.0.1:9999"))
            .Failure;

        Assert.Equal(FailureCode.Refused, failure.Code);
        Assert.Equal(["members: 127.0.0.1:8080, 127.0.0.1:8081, 127.0.0.1:8082, n4"], failure.Facts);
    }

    [Theory]
    [InlineData(2, "DEGRADED", "group g100: the voter 127.0.0.1:8082 is not responding\n")]
    [InlineData(1, "NO LEADER", "group g100: no leader with a quorum responds, so writes fail\n")]
    public void The_status_names_a_group_whose_voters_are_down(int up, string word, string problem)
    {
        var groups = new OtherGroups([new OtherGroups.Row(new GroupId(100), View(up), null!)], []);
        MemberHealth vitals = MemberHealth.None with { Groups = groups };

        string status = StatusText.ForPeople(new ClusterId(42), View(3), vitals, TableFormat.Plain);

        Assert.Contains($"  {word}  3/3 voters up", status, StringComparison.Ordinal);
        Assert.Contains(problem, status, StringComparison.Ordinal);
        Assert.Equal(0, ClusterHealth.Of(View(3), vitals).CanLose);
    }

    [Fact]
    public void The_watch_line_and_the_JSON_report_unknown_groups()
    {
        MemberHealth vitals = MemberHealth.None with { WhyGroupsUnknown = OtherGroups.NotListed };

        string line = StatusText.Line(DateTimeOffset.UnixEpoch, View(3), vitals);
        string json = StatusText.Json(new ClusterId(42), View(3), vitals);

        Assert.EndsWith(" groups=unknown", line, StringComparison.Ordinal);
        Assert.Contains("\"groupsUnknown\":true", json, StringComparison.Ordinal);
    }

    private static SqlRows Rows(string[] columns, params SqlValue[] values) =>
        new(0, [.. columns.Select(name => new SqlColumn(name, "", ""))], values, 0, 0);

    private static MembersView View(int up)
    {
        Membership membership = Membership.Of([
            .. new ulong[] { 1, 2, 3 }.Select(id => new Member(new NodeId(id), MemberRole.Voter)),
            new Member(new NodeId(4), MemberRole.Learner),
        ]);
        ImmutableArray<MemberView> members =
        [
            Member(1, "127.0.0.1:8080", 4217, 0, true),
            Member(2, "127.0.0.1:8081", 4217, 50, up >= 2),
            Member(3, "127.0.0.1:8082", 4215, 60, up >= 3),
            Member(4, "", 3416, 14_200, false),
        ];
        return new MembersView(
            new NodeId(1),
            new Term(7),
            new LogIndex(12),
            new LogIndex(4217),
            membership,
            IsChanging: false,
            members
        );

        MemberView Member(ulong id, string address, ulong match, int silent, bool isUp) =>
            new()
            {
                Member = membership.Find(new NodeId(id))!.Value,
                Address = address,
                Phase = CatchUpPhase.CaughtUp,
                Match = new LogIndex(match),
                Lag = 4217 - match,
                SilentFor = TimeSpan.FromMilliseconds(silent),
                IsReachable = isUp,
            };
    }

    // Only the first `up` of the three members respond.
    private static LeaderlessView Leaderless(int up)
    {
        var seen = new GroupInfo(new Term(7), null, new LogIndex(4217), new LogIndex(3), Membership.Of(1, 2, 3), []);
        return new LeaderlessView(
            seen,
            [
                .. seen
                    .Membership.Members.ToArray()
                    .Select(
                        (member, i) => new LeaderlessView.Row(member, "", $"127.0.0.1:{i + 1}", i < up ? seen : null)
                    ),
            ]
        );
    }
}
