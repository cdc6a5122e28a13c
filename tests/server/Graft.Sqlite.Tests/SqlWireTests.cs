using System.Text;
using Graft.Consensus;

namespace Graft.Sqlite.Tests;

public sealed class SqlWireTests
{
    private static readonly SqlValue[] Values =
    [
        SqlValue.Null,
        SqlValue.FromInteger(long.MinValue),
        SqlValue.FromInteger(long.MaxValue),
        SqlValue.FromReal(-0.0),
        SqlValue.FromReal(double.NegativeInfinity),
        SqlValue.FromText("a\0ü"),
        SqlValue.FromText(new byte[] { 0xFF, 0x00, 0xC3 }),
        SqlValue.FromBlob(default),
        SqlValue.FromBlob(new byte[300]),
        SqlValue.Zeros(SqlValue.ZerosMax),
    ];

    [Theory]
    [InlineData(null)]
    [InlineData("jürgen")]
    public void A_text_gives_the_same_command_as_a_string_and_as_bytes(string? user)
    {
        string[] texts = ["SELECT 'größer'", "SELECT 'größer'", "", "", "SELECT ?", " ", "", "VACUUM"];
        SqlParameter[] parameters =
        [
            new(null, SqlValue.FromText("ä")),
            new("name", SqlValue.FromReal(1)),
            new(null, SqlValue.Zeros(300)),
            new(null, SqlValue.Null),
        ];

        AssertSame(texts, parameters);
        AssertSame(["/**/vacuum;"], []);

        void AssertSame(string[] texts, SqlParameter[] parameters)
        {
            SqlStatement[] strings = [.. texts.Select(text => new SqlStatement(text, parameters))];
            SqlStatement[] bytes =
            [
                .. texts.Select(text => SqlStatement.FromUtf8(Encoding.UTF8.GetBytes(text), parameters)),
            ];
            Assert.Equal(
                SqlWire.Encode(new SqlRequest(strings) { User = user }),
                SqlWire.Encode(new SqlRequest(bytes) { User = user })
            );
            Assert.Equal(
                SqlWire.Encode(new SqlQuery(strings) { User = user }),
                SqlWire.Encode(new SqlQuery(bytes) { User = user })
            );
            Assert.Equal(strings, bytes);
            Assert.Equal(
                strings.Select(static each => each.GetHashCode()),
                bytes.Select(static each => each.GetHashCode())
            );
        }
    }

    [Fact]
    public void Setting_the_sql_string_replaces_the_utf8_bytes()
    {
        SqlStatement changed = SqlStatement.FromUtf8("SELECT 1"u8.ToArray()) with { Sql = "SELECT 2" };

        Assert.Equal(
            SqlWire.Encode(new SqlQuery([new SqlStatement("SELECT 2")])),
            SqlWire.Encode(new SqlQuery([changed]))
        );
    }

    [Fact]
    public void A_request_is_read_as_it_was_written()
    {
        SqlParameter[] parameters =
        [
            .. Values.Select((value, i) => new SqlParameter(i % 2 == 0 ? null : $"n{i}", value)),
        ];
        var request = new SqlRequest([new("INSERT", parameters), new("INSERT", []), new("DELETE")])
        {
            AllOrNothing = true,
            BindStrictly = false,
            StepBudget = 1001,
            AnswerBytesMax = 300,
        };

        SqlRequest again = SqlCommandCodec.Decode(SqlWire.Encode(request))!;

        Assert.True(again.AllOrNothing);
        Assert.False(again.BindStrictly);
        Assert.Equal(2000, again.StepBudget);
        Assert.Equal(300, again.AnswerBytesMax);
        Assert.Equal(["INSERT", "INSERT", "DELETE"], again.Statements.Select(each => each.Sql));
        Assert.Equal(parameters, again.Statements[0].Parameters);
        Assert.Empty(again.Statements[1].Parameters);
    }

    [Fact]
    public void The_command_layout_matches_the_documentation()
    {
        var request = new SqlRequest([
            new("A", [new("n", SqlValue.FromInteger(2)), new(null, SqlValue.Zeros(200))]),
            new("A"),
        ])
        {
            BindStrictly = true,
            StepBudget = 300_000,
            AnswerBytesMax = 256,
        };

        Assert.Equal(
            "0101"
                + "02"
                + "ac02"
                + "8002"
                + "02"
                + "0141"
                + "02"
                + "016e"
                + "010200000000000000"
                + "00"
                + "05c801"
                + "00"
                + "00",
            Hex(SqlWire.Encode(request))
        );
    }

    [Fact]
    public void The_query_layout_matches_the_documentation()
    {
        var query = new SqlQuery([new("A")])
        {
            TimeMax = TimeSpan.FromTicks(1),
            RowsMax = 3,
            AnswerBytesMax = 256,
            BindStrictly = true,
        };

        Assert.Equal("0101" + "02" + "01" + "03" + "8002" + "01" + "0141" + "00", Hex(SqlWire.Encode(query)));
    }

    [Fact]
    public void The_result_layout_matches_the_documentation()
    {
        using var writer = new SqlAnswerWriter();
        writer.Begin(256);
        writer.BeginRows(1, 1);
        writer.WriteColumn("c"u8, "T"u8, "t"u8);
        writer.WriteText("x"u8);
        writer.WriteNull();
        writer.EndRows(200, 5);
        writer.WriteChange(2, 1, 6);
        writer.WriteFailure(3, 19, "no"u8);

        Assert.Equal(
            "0100"
                + "8802"
                + "03"
                + "0101"
                + "01"
                + "0163"
                + "0154"
                + "0174"
                + "c801"
                + "0500000000000000"
                + "02"
                + "030178"
                + "00"
                + "0200"
                + "01"
                + "0600000000000000"
                + "0302"
                + "13"
                + "026e6f",
            Hex(writer.End(264))
        );
        Assert.Equal("0101" + "13" + "026e6f" + "07" + "00", Hex(writer.Refuse(7, 19, "no"u8)));
    }

    [Fact]
    [Trait("Tier", "All")]
    public void Random_requests_queries_and_results_round_trip()
    {
        using var writer = new SqlAnswerWriter();
        for (ulong seed = 1; seed <= 300; seed++)
        {
            var random = new SeededRandom(seed);
            byte[] command = SqlWire.Encode(SqlDraws.Request(random));
            Assert.Equal(Hex(command), Hex(SqlWire.Encode(SqlCommandCodec.Decode(command)!)));

            byte[] query = SqlWire.Encode(SqlDraws.Query(random));
            Assert.Equal(Hex(query), Hex(SqlWire.Encode(SqlQueryCodec.Decode(query))));

            SqlAnswer answer = SqlDraws.Answer(random, writer, out byte[] bytes);
            AssertEqual(answer, SqlWire.DecodeAnswer(bytes));
        }
    }

    [Fact]
    public void An_empty_text_is_not_taken_for_the_one_before()
    {
        SqlRequest again = SqlCommandCodec.Decode(
            SqlWire.Encode(new SqlRequest([new(""), new("A"), new(""), new("A")]))
        )!;

        Assert.Equal(["", "A", " ", "A"], again.Statements.Select(each => each.Sql));
    }

    [Theory]
    [InlineData("VACUUM", true)]
    [InlineData(" /* all */ vacuum ; -- done", true)]
    [InlineData(";Vacuum;;", true)]
    [InlineData("VACUUM INTO 'x'", false)]
    [InlineData("VACUUMED", false)]
    [InlineData("VACUUM; SELECT 1", false)]
    [InlineData("-- VACUUM", false)]
    [InlineData("/* VACUUM", false)]
    public void Only_a_standalone_vacuum_has_its_own_command_kind(string sql, bool isVacuum)
    {
        Assert.Equal(isVacuum ? "0102" : "0101", Hex(SqlWire.Encode(new SqlRequest([new(sql)])).AsSpan(0, 2)));
        Assert.Equal("0101", Hex(SqlWire.Encode(new SqlRequest([new(sql), new("SELECT 1")])).AsSpan(0, 2)));
    }

    [Theory]
    [InlineData("INSERT OR rollback INTO t VALUES (1)", true)]
    [InlineData("ROLLBACK", true)]
    [InlineData("SELECT 'k', RAISE(Rollback,'k')", true)]
    [InlineData("SELECT rollbacks FROM t", false)]
    [InlineData("SELECT my_rollback, rollback_, ürollback FROM k", false)]
    [InlineData("INSERT INTO t VALUES ('rollbac')", false)]
    public void A_text_with_the_word_rollback_stands_alone(string sql, bool standsAlone)
    {
        Assert.Equal(
            standsAlone,
            SqlCommandCodec.StandsAlone(SqlWire.Encode(new SqlRequest([new("SELECT 1"), new(sql)])))
        );
    }

    [Theory]
    [InlineData("0102", true)]
    [InlineData("0103", true)]
    [InlineData("0104", true)]
    [InlineData("0105", true)]
    [InlineData("0106", true)]
    [InlineData("0107", true)]
    [InlineData("010b", true)]
    [InlineData("0110", false)]
    [InlineData("0202", false)]
    [InlineData("010200", false)]
    [InlineData("", false)]
    public void Kinds_that_replace_or_rewrite_the_database_stand_alone(string command, bool standsAlone)
    {
        Assert.Equal(standsAlone, SqlCommandCodec.StandsAlone(Convert.FromHexString(command)));
    }

    [Theory]
    [InlineData("SELECT 1", false)]
    [InlineData("INSERT OR ROLLBACK INTO t VALUES(1)", true)]
    public void The_user_does_not_affect_whether_a_command_stands_alone(string sql, bool standsAlone)
    {
        var request = new SqlRequest([new(sql)]) { User = "ada" };

        Assert.Equal(standsAlone, SqlCommandCodec.StandsAlone(SqlWire.Encode(request)));
        Assert.Equal("ada", SqlCommandCodec.Decode(SqlWire.Encode(request))!.User);
    }

    [Fact]
    public void One_search_for_rollbacks_and_schema_changes_decides_like_a_search_for_each_word()
    {
        string[] pieces =
        [
            "ALTER",
            "table",
            "Create",
            "inDEX",
            "rollBack",
            "ROLLBAC",
            "TAB",
            "ndex",
            "b",
            "X",
            "é",
            " ",
        ];
        var random = new Graft.Consensus.SeededRandom(1);
        string Text() =>
            string.Concat(
                Enumerable.Range(0, random.Next(0, 4)).Select(_ => pieces[random.Next(0, pieces.Length - 1)])
            );
        int alone = 0;

        for (int round = 0; round < 5000; round++)
        {
            byte[] whole = [.. SqlWire.Encode(TestDatabase.Request($"{Text()};", SqlValue.FromText(Text())))];
            byte[] command = round % 4 == 0 ? whole[..random.Next(0, whole.Length - 1)] : whole;
            bool expected =
                SqlCommandCodec.StandsAlone(command)
                || (SqlText.Contains(command, "ALTER"u8) && SqlText.Contains(command, "TABLE"u8))
                || (SqlText.Contains(command, "CREATE"u8) && SqlText.Contains(command, "INDEX"u8));

            Assert.Equal(expected, SqlCommandCodec.StandsAlone(command, isolatesSchemaChanges: true));
            alone += expected ? 1 : 0;
        }

        Assert.InRange(alone, 250, 2500);
    }

    [Fact]
    public void Deeply_nested_user_prefixes_do_not_overflow_the_stack()
    {
        byte[] nested = [.. Enumerable.Repeat((byte[])[1, 8, 1, (byte)'a'], 100_000).SelectMany(static each => each)];

        Assert.False(SqlCommandCodec.StandsAlone(nested));
        Assert.Null(SqlCommandCodec.Decode(nested));
    }

    [Fact]
    public void Limits_below_their_floors_are_refused_by_the_encoder()
    {
        Assert.Throws<ArgumentOutOfRangeException>(() => SqlWire.Encode(new SqlRequest([]) { StepBudget = 999 }));
        Assert.Throws<ArgumentOutOfRangeException>(() => SqlWire.Encode(new SqlRequest([]) { AnswerBytesMax = 255 }));
        Assert.Throws<ArgumentOutOfRangeException>(() => SqlWire.Encode(new SqlQuery([]) { TimeMax = TimeSpan.Zero }));
        Assert.Throws<ArgumentOutOfRangeException>(() => SqlWire.Encode(new SqlQuery([]) { RowsMax = 0 }));
        Assert.Throws<ArgumentOutOfRangeException>(() => SqlWire.Encode(new SqlQuery([]) { AnswerBytesMax = 255 }));
        Assert.Equal(
            TimeSpan.MaxValue.Ticks / 10_000,
            SqlQueryCodec.Decode(SqlWire.Encode(new SqlQuery([]) { TimeMax = TimeSpan.MaxValue })).TimeMax.Ticks
                / 10_000
        );
        Assert.Equal(
            SqlRequest.StepBudgetMax,
            SqlCommandCodec.Decode(SqlWire.Encode(new SqlRequest([]) { StepBudget = long.MaxValue }))!.StepBudget
        );
    }

    [Fact]
    public void The_result_size_limit_is_clamped_to_the_maximum()
    {
        var request = new SqlRequest([]) { AnswerBytesMax = int.MaxValue };

        Assert.Equal(1 << 20, SqlCommandCodec.Decode(SqlWire.Encode(request))!.AnswerBytesMax);
    }

    [Fact]
    public void An_oversized_result_is_flagged_and_can_be_rolled_back()
    {
        using var writer = new SqlAnswerWriter();
        writer.Begin(1000);
        writer.WriteChange(0, 1, 1);
        SqlAnswerMark mark = writer.Mark();
        writer.BeginRows(1, 1);
        writer.WriteColumn("c"u8, ""u8, ""u8);
        writer.WriteBlob(new byte[900]);
        Assert.False(writer.IsOverLimit);
        writer.WriteBlob(new byte[900]);
        Assert.True(writer.IsOverLimit);
        writer.WriteNull();
        writer.EndRows(0, 1);
        Assert.True(writer.IsOverLimit);

        writer.RollBack(mark);
        writer.WriteFailure(1, 18, "too big"u8);

        Assert.False(writer.IsOverLimit);
        AssertEqual(
            new SqlAnswer([new SqlChange(0, 1, 1), new SqlFailure(1, 18, "too big")], 3, null),
            SqlWire.DecodeAnswer(writer.End(3))
        );
    }

    [Fact]
    public void No_answer_is_longer_than_its_limit()
    {
        using var writer = new SqlAnswerWriter();
        foreach (int limit in (int[])[256, 257, 300, 1000])
        {
            writer.Begin(limit);
            SqlAnswerMark last = writer.Mark();
            for (int i = 0; !writer.IsOverLimit; i++)
            {
                last = writer.Mark();
                writer.BeginRows(i, 1);
                writer.WriteColumn(""u8, ""u8, ""u8);
                writer.WriteInteger(i);
                writer.EndRows(long.MaxValue, 0);
            }

            writer.RollBack(last);
            Assert.InRange(writer.End(long.MaxValue).Length, 1, limit);
            Assert.InRange(
                writer.Refuse(long.MaxValue, int.MaxValue, Encoding.UTF8.GetBytes(new string('€', 1000))).Length,
                limit - 40,
                limit
            );
        }
    }

    [Fact]
    public void A_message_that_is_cut_keeps_whole_characters()
    {
        using var writer = new SqlAnswerWriter();
        for (int shift = 0; shift < 4; shift++)
        {
            writer.Begin(256);
            byte[] message = Encoding.UTF8.GetBytes(
                new string('a', shift) + string.Concat(Enumerable.Repeat("𝄞", 100))
            );

            Assert.DoesNotContain('\uFFFD', SqlWire.DecodeAnswer(writer.Refuse(1, 1, message)).Refusal!.Message);
        }
    }

    [Fact]
    public void Reading_a_command_does_not_allocate_per_item()
    {
        SqlParameter[] parameters = [.. Values.Select(value => new SqlParameter("name", value))];
        byte[] command = SqlWire.Encode(
            new SqlRequest([.. Enumerable.Range(0, 100).Select(i => new SqlStatement($"INSERT {i % 3}", parameters))])
        );

        long least = long.MaxValue;
        for (int round = 0; round < 10; round++)
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            Assert.Equal(1000, Walk(command));
            least = Math.Min(least, GC.GetAllocatedBytesForCurrentThread() - before);
        }

        // Less than one object per item, allowing for xUnit's own allocations.
        Assert.InRange(least, 0, 1000);
    }

    private static int Walk(byte[] command)
    {
        int read = 0;
        SqlCommandCodec.ReadKind(command, out ReadOnlyMemory<byte> body);
        SqlCommandCodec.ReadHead(body, out SqlItemReader items);
        items.Validate();
        while (items.ReadItem())
        {
            while (items.ReadParameter(out _, out _))
            {
                read++;
            }
        }

        return read;
    }

    private static void AssertEqual(SqlAnswer expected, SqlAnswer actual)
    {
        Assert.Equal(expected.Steps, actual.Steps);
        Assert.Equal(expected.Refusal, actual.Refusal);
        Assert.Equal(expected.Results.Count, actual.Results.Count);
        foreach ((SqlResult each, SqlResult other) in expected.Results.Zip(actual.Results))
        {
            if (each is not SqlRows rows)
            {
                Assert.Equal(each, other);
                continue;
            }

            SqlRows others = Assert.IsType<SqlRows>(other);
            Assert.Equal(
                (rows.Item, rows.Count, rows.RowsAffected, rows.LastRowId),
                (others.Item, others.Count, others.RowsAffected, others.LastRowId)
            );
            Assert.Equal(rows.Columns, others.Columns);
            for (int i = 0; i < rows.Count; i++)
            {
                Assert.Equal(rows[i].ToArray(), others[i].ToArray());
            }
        }
    }

    private static string Hex(ReadOnlySpan<byte> bytes) => Convert.ToHexStringLower(bytes);

    [Fact]
    public void The_sql_text_is_available_only_for_a_single_statement_without_parameters()
    {
        Assert.Equal(
            "any ; text",
            SqlWire.TextOfCommand(SqlWire.Encode(new SqlRequest([new SqlStatement("any ; text")])))
        );
        Assert.Equal("any ; text", SqlWire.TextOfQuery(SqlWire.Encode(new SqlQuery([new SqlStatement("any ; text")]))));

        Assert.Null(
            SqlWire.TextOfCommand(SqlWire.Encode(new SqlRequest([new SqlStatement("a"), new SqlStatement("b")])))
        );
        Assert.Null(
            SqlWire.TextOfCommand(
                SqlWire.Encode(new SqlRequest([new SqlStatement("a", [new SqlParameter("x", SqlValue.Null)])]))
            )
        );
        Assert.Null(SqlWire.TextOfCommand("a"u8.ToArray()));
        Assert.Null(SqlWire.TextOfQuery(SqlWire.EncodeAccountsQuery()));
        Assert.Null(SqlWire.TextOfQuery(default));
    }
}
