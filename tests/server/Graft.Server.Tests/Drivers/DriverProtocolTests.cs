using System.Net;
using Graft.Sqlite;
using Graft.Testing;
using static Graft.Server.Tests.FrameClient;

namespace Graft.Server.Tests;

/// <summary>Tests the driver protocol on both transports. A test simulates a lost response by ignoring it.</summary>
public sealed class DriverProtocolTests(SecuredServer cluster) : IClassFixture<SecuredServer>, IAsyncLifetime
{
    private const string Count = "SELECT count(*) FROM t";
    private const string Insert = "INSERT INTO t VALUES (1)";
    private const string Numbers = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)";

    private readonly List<FrameClient> _clients = [];
    private (string, string) _login;
#pragma warning disable CA2213 // It is among the clients above.
    private FrameClient _other = null!;
#pragma warning restore CA2213

    public static TheoryData<bool> Transports => [true, false];

    public async ValueTask InitializeAsync()
    {
        await cluster.SetAsync("root", "admin");
        _login = SecuredServer.Bearer(await cluster.AddTokenAsync("root"));
        _other = Open(isSocket: true);
        await _other.RunAsync("DROP TABLE IF EXISTS t", "CREATE TABLE t(a UNIQUE)");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (FrameClient client in _clients)
        {
            await (client.Transaction.IsOpen ? client.RunAsync("ROLLBACK") : Task.CompletedTask);
            client.Dispose();
        }
    }

    [Theory]
    [MemberData(nameof(Transports))]
    public async Task The_example_of_the_reference_page_has_these_bytes(bool isSocket)
    {
        string zeros = new('0', 48);
        byte[] request = Convert.FromHexString(
            $"590000000100000000000000000000000100000000000000{zeros}0000000000000000"
                + "0000000008000000010000000100000053454c454354203f010700000000000000"
        );
        byte[] response = new byte[74];

        Stream stream = await Open(isSocket).StartAsync(request);
        do
        {
            await stream.ReadExactlyAsync(response.AsMemory(..60), TestContext.Current.CancellationToken);
        } while (response[4] == (byte)ResponseKind.KeepAlive);
        await stream.ReadExactlyAsync(response.AsMemory(60), TestContext.Current.CancellationToken);

        Assert.Equal(
            $"4a00000000010000{new string('0', 32)}{zeros}01000000000000000500000001013f0000010700000000000000",
            Convert.ToHexStringLower(response)
        );
    }

    [Theory]
    [InlineData(false, "SELECT 'a' GLOB 'b'")]
    [InlineData(false, "SELECT * FROM matches")]
    [InlineData(false, "INSERT INTO t VALUES (random())")]
    [InlineData(true, "SELECT * FROM matches")]
    [InlineData(true, "INSERT INTO t VALUES (random())")]
    public async Task A_statement_fails_if_it_calls_a_function_that_the_client_defines(bool isInTransaction, string sql)
    {
        FrameClient client = Open(isSocket: true);
        await client.RunAsync(
            "CREATE VIEW IF NOT EXISTS matches AS SELECT 'a' GLOB 'b'",
            "CREATE TRIGGER checks AFTER INSERT ON t BEGIN SELECT new.a GLOB 'b'; END",
            isInTransaction ? "BEGIN" : ""
        );

        // The first run caches the statement.
        ResponseFrame before = await client.RunAsync(Execute(sql));
        ResponseFrame defined = await client.RunAsync(Execute(sql) with { Functions = new("own\0Glob") });
        ResponseFrame again = await client.RunAsync(Execute(sql) with { Functions = new("own\0Glob") });
        ResponseFrame removed = await client.RunAsync(Execute(sql));
        ResponseFrame unrelated = await client.RunAsync(Execute(sql) with { Functions = new("own\0glo") });

        Assert.Equal((null, null, null), (before.Failure, removed.Failure, unrelated.Failure));
        Assert.Equal(("Fail 23", "Fail 23"), (Show(defined), Show(again)));
        Assert.StartsWith("can't call Glob(): ", defined.Failure!.Message, StringComparison.Ordinal);
        Assert.Equal(
            sql.StartsWith("INSERT", StringComparison.Ordinal) ? "3" : "0",
            await client.RunAsync(isInTransaction ? "COMMIT" : "", "DROP VIEW matches", Count)
        );
    }

    [Fact]
    public async Task A_long_list_of_functions_is_refused()
    {
        RequestFrame request = Execute(Count) with { Functions = new(new string('f', 8193)) };

        Assert.Equal("Fail 21", Show(await Open(isSocket: true).RunAsync(request)));
    }

    [Fact]
    public async Task The_error_for_case_sensitive_like_gives_the_reason()
    {
        ResponseFrame response = await Open(isSocket: true).RunAsync(Execute("PRAGMA case_sensitive_like = true"));

        Assert.Contains(
            "can be invalid for all other connections",
            response.Failure!.Message,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [MemberData(nameof(Transports))]
    public async Task Only_a_request_that_must_commit_opens_a_session(bool isSocket)
    {
        FrameClient client = Open(isSocket);

        await client.RunAsync("", Count, "BEGIN", Count, "COMMIT", "BEGIN", Insert);
        ulong beforeCommit = client.Session;
        await client.RunAsync("COMMIT");

        Assert.Equal((0UL, true), (beforeCommit, client.Session != 0));
        Assert.Equal("1", await _other.RunAsync(Count));
    }

    [Theory]
    [InlineData(true, "7", "INSERT INTO t VALUES (7) RETURNING a")]
    [InlineData(false, "7", "INSERT INTO t VALUES (7) RETURNING a")]
    [InlineData(true, "Fail 2067", "INSERT OR FAIL INTO t VALUES (1), (1)")]
    [InlineData(true, "lost", "INSERT INTO t VALUES (1) RETURNING zeroblob(2000000)")]
    [InlineData(true, "lost", "BEGIN", Insert, "COMMIT")]
    [InlineData(false, "lost", "SAVEPOINT a", Insert, "RELEASE a")]
    public async Task A_resent_request_returns_its_first_result(bool isSocket, string expected, params string[] sql)
    {
        FrameClient client = await OpenWithSessionAsync(isSocket);
        await client.RunAsync(sql[..^1]);
        RequestFrame request = client.Prepare(Execute(sql[^1]));
        await client.SendAsync(request);
        client.Reconnect();

        ResponseFrame second = await client.ResendAsync(request);

        Assert.Equal(expected, second.Status.HasFlag(ResponseStatus.ResultLost) ? "lost" : Show(second));
        Assert.Equal("1,1", await client.RunAsync("SELECT count(*), last_insert_rowid() FROM t"));
    }

    [Theory]
    [InlineData(false, Insert)]
    [InlineData(false, "INSERT INTO t VALUES (1) RETURNING zeroblob(300000)")]
    [InlineData(true, $"BEGIN; {Insert}; COMMIT")]
    public async Task A_request_that_a_proxy_repeats_succeeds_twice_and_runs_once(bool isScript, string sql)
    {
        FrameClient client = await OpenWithSessionAsync(isSocket: false);
        RequestFrame request = client.Prepare(isScript ? Of(DriverOperation.Script, sql) : Execute(sql));

        ResponseFrame first = await client.SendAsync(request);
        ResponseFrame second = await client.SendAsync(request);

        Assert.Equal((ResponseKind.Done, ResponseKind.Done), (first.Kind, second.Kind));
        Assert.Equal("1", await _other.RunAsync(Count));
    }

    [Fact]
    public async Task A_resend_that_overtakes_the_first_attempt_fences_it()
    {
        FrameClient client = await OpenWithSessionAsync(isSocket: true);
        RequestFrame request = client.Prepare(Execute(Insert));

        ResponseFrame resent = await client.ResendAsync(request);
        ResponseFrame late = await client.SendAsync(request);

        Assert.Equal((DriverAction.NewKey, request.Session), (resent.Action, resent.Session));
        Assert.Equal(ResponseKind.Error, late.Kind);
        Assert.Equal("0", await _other.RunAsync(Count));
    }

    [Fact]
    public async Task A_commit_on_a_new_socket_rolls_back_the_transaction_of_the_old_one()
    {
        FrameClient client = await OpenWithSessionAsync(isSocket: true);
        await client.RunAsync("BEGIN IMMEDIATE", Insert);
        RequestFrame commit = client.Prepare(Execute("COMMIT"));

        ResponseFrame response = await Open(isSocket: true).ResendAsync(commit);
        client.Reconnect();

        Assert.Equal("RestartTransaction 517", Show(response));
        Assert.Equal("0", await _other.RunAsync(Count));
    }

    [Fact]
    public async Task A_repeated_statement_ends_its_transaction_instead_of_running_twice()
    {
        FrameClient client = await OpenWithSessionAsync(isSocket: false);
        await client.RunAsync("BEGIN");
        RequestFrame request = client.Prepare(Execute("INSERT INTO t VALUES (NULL)"));
        await client.SendAsync(request);

        Assert.Equal("RestartTransaction 517", Show(await client.ResendAsync(request)));
        Assert.Equal("0", await client.RunAsync(Count));
    }

    [Fact]
    public async Task An_expired_session_is_replaced_only_for_a_first_attempt()
    {
        // The cluster treats an unknown session as expired.
        FrameClient client = Open(isSocket: true);
        client.Session = 1;
        RequestFrame request = client.Prepare(Execute(Insert));

        ResponseFrame resent = await client.ResendAsync(request);
        ResponseFrame first = await client.SendAsync(request);
        client.Session = 0;
        await client.RunAsync("BEGIN", Insert);
        client.Session = 1;
        string commit = await client.RunAsync("COMMIT");

        Assert.Equal((DriverAction.Unknown, DriverAction.NewKey), (resent.Action, first.Action));
        Assert.DoesNotContain(first.Session!.Value, (ulong[])[0, request.Session]);
        Assert.Equal(("RestartTransaction 5", 0UL), (commit, client.Session));
        Assert.Equal("0", await _other.RunAsync(Count));
    }

    [Fact]
    public async Task Another_connection_resolves_a_key()
    {
        FrameClient client = await OpenWithSessionAsync(isSocket: true);
        RequestFrame sent = client.Prepare(Execute(Insert));
        await client.SendAsync(sent);
        var lookup = new RequestFrame(DriverOperation.Outcome) { Session = sent.Session, Number = sent.Number };

        ResponseFrame applied = await _other.SendAsync(lookup);
        ResponseFrame unsent = await _other.SendAsync(lookup with { Number = sent.Number + 1 });

        Assert.Equal((ResponseKind.Done, 1, DriverAction.NewKey), (applied.Kind, applied.Changes, unsent.Action));
    }

    [Theory]
    [InlineData("SELECT * FROM missing", "Fail 1", false)]
    [InlineData("INSERT INTO t VALUES (1), (1)", "Fail 2067", true)]
    [InlineData("INSERT OR ROLLBACK INTO t VALUES (1), (1)", "Fail 2067", false)]
    [InlineData("SELECT ?", "Fail 25", false)]
    [InlineData("SELECT 1; SELECT 2", "Fail 21", false)]
    public async Task An_implicit_transaction_survives_the_errors_that_it_does_in_sqlite(
        string sql,
        string expected,
        bool isOpen
    )
    {
        ResponseFrame response = await _other.RunAsync(Execute(sql) with { Begin = ImplicitBegin.Deferred });

        Assert.Equal((expected, isOpen), (Show(response), response.Transaction.IsOpen));
    }

    [Theory]
    [MemberData(nameof(Transports))]
    public async Task A_conflict_restarts_the_transaction_and_a_lock_timeout_only_fails(bool isSocket)
    {
        FrameClient client = await OpenWithSessionAsync(isSocket);
        RequestFrame impatient = Execute("INSERT INTO t VALUES (2)") with
        {
            LockTimeout = TimeSpan.FromMilliseconds(1),
        };
        await client.RunAsync("BEGIN", Count);
        await _other.RunAsync(Insert);

        string conflict = await client.RunAsync("INSERT INTO t VALUES (2)");
        await _other.RunAsync("BEGIN IMMEDIATE");
        ResponseFrame outside = await client.RunAsync(impatient);
        ResponseFrame inside = await client.RunAsync(impatient with { Begin = ImplicitBegin.Deferred });

        Assert.Equal(("RestartTransaction 517", "Fail 5", "Fail 5"), (conflict, Show(outside), Show(inside)));
        Assert.True(inside.Transaction.IsOpen);
        Assert.Equal("1", await _other.RunAsync("COMMIT", Count));
    }

    [Fact]
    public async Task A_script_on_a_socket_waits_for_the_write_lock_only_until_its_timeout()
    {
        FrameClient client = await OpenWithSessionAsync(isSocket: true);
        RequestFrame script = Of(DriverOperation.Script, $"BEGIN IMMEDIATE; {Insert}; COMMIT");
        await _other.RunAsync("BEGIN IMMEDIATE", Count);

        ResponseFrame response = await client.RunAsync(script with { LockTimeout = TimeSpan.FromMilliseconds(1) });

        Assert.Equal("Fail 5", Show(response));
        Assert.NotNull(cluster.First.Server.Database.Machine.Transactions.WriteLock!.Status.Holder);
    }

    [Theory]
    [InlineData(true, "2")]
    [InlineData(false, "0")]
    public async Task An_error_of_many_rows_names_its_row(bool isInTransaction, string count)
    {
        RequestFrame many = Of(DriverOperation.ExecuteMany, "INSERT INTO t VALUES (?); -- a comment") with
        {
            Begin = isInTransaction ? ImplicitBegin.Deferred : ImplicitBegin.None,
        };

        ResponseFrame failed = await _other.RunAsync(many.WithRows(Rows(1, 2, 2, 3)));
        string remaining = await _other.RunAsync(Count);
        ResponseFrame done = await _other.RunAsync(many.WithRows(Rows(4, 5, 6)));

        Assert.Equal(("Fail 2067", 2, count), (Show(failed), failed.Failure!.Item, remaining));
        Assert.Equal(3, done.Changes);

        static SqlValue[][] Rows(params int[] values) =>
            Array.ConvertAll(values, static each => new[] { SqlValue.FromInteger(each) });
    }

    [Fact]
    public async Task The_node_describes_and_binds_named_parameters()
    {
        const string Sql = "SELECT :a, ?, @b, :a";
        using var values = new SqlByteWriter();
        foreach ((string name, int value) in ((string, int)[])[("b", 3), ("", 1), ("", 2), ("unused", 4)])
        {
            values.WriteText(name);
            values.WriteValue(SqlValue.FromInteger(value));
        }

        ResponseFrame described = await _other.RunAsync(Of(DriverOperation.Describe, Sql));
        ResponseFrame bound = await _other.RunAsync(
            Execute(Sql) with
            {
                Options = RequestOptions.Named,
                ValuesPerRow = 4,
                Values = values.Written.ToArray(),
            }
        );

        Assert.Equal(("':a';NULL;'@b'", "1,2,3,1"), (Show(described), Show(bound)));
    }

    [Theory]
    [InlineData(false, "DELETE FROM t;; DELETE FROM t;|BEGIN; DELETE FROM t; END; -- the end")]
    [InlineData(true, "DELETE FROM t;|; DELETE FROM t;|BEGIN; DELETE FROM t; END; -- the end")]
    public async Task The_parts_of_a_script_cover_its_text_and_need_one_key_each(bool isSeparate, string expected)
    {
        FrameClient client = Open(isSocket: true);
        string[] parts = expected.Split('|');
        RequestOptions options = RequestOptions.ForeignKeysOff | (isSeparate ? RequestOptions.Separate : 0);

        ResponseFrame sizes = await client.RunAsync(
            Of(DriverOperation.Split, string.Concat(parts)) with
            {
                Options = options,
            }
        );

        Assert.Equal(string.Join(';', parts.Select(static part => part.Length)), Show(sizes));
        foreach (string part in parts)
        {
            Assert.Null((await client.RunAsync(Of(DriverOperation.Script, part) with { Options = options })).Failure);
        }
    }

    [Theory]
    [InlineData(true, "")]
    [InlineData(false, "")]
    [InlineData(true, "BEGIN")]
    public async Task A_large_result_arrives_in_frames_of_bounded_size(bool isSocket, string before)
    {
        FrameClient client = Open(isSocket);
        await client.RunAsync(before);

        ResponseFrame last = await client.RunAsync(Execute($"{Numbers} SELECT i FROM n LIMIT 100000"));

        SqlRows[] chunks = [.. client.Earlier.Append(last).Select(static frame => frame.Rows).OfType<SqlRows>()];
        Assert.All(chunks, static rows => Assert.InRange(rows.Count, 0, 15_000));
        Assert.Equal(
            Enumerable.Range(1, 100_000).Select(static each => (long)each),
            chunks.SelectMany(static rows => Enumerable.Range(0, rows.Count).Select(row => rows[row][0].Integer))
        );
    }

    [Fact]
    public async Task A_query_ends_at_its_timeout()
    {
        ResponseFrame response = await _other.RunAsync(
            Execute($"{Numbers} SELECT count(*) FROM n") with
            {
                QueryTimeout = TimeSpan.FromMilliseconds(10),
            }
        );

        Assert.Equal("Fail 9", Show(response));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(true, "BEGIN IMMEDIATE")]
    [InlineData(false, "")]
    public async Task A_slow_statement_sends_keep_alive_frames_and_stops_when_its_client_disconnects(
        bool isSocket,
        string before
    )
    {
        using var client = new FrameClient(cluster.First, isSocket, _login);
        await client.RunAsync(before);
        Stream response = await client.StartAsync(
            client.Prepare(Execute($"{Numbers} SELECT count(*) FROM n")).Encode()
        );

        ResponseFrame first = await ReadAsync(response);
        string meanwhile = await _other.RunAsync(Count);
        await response.DisposeAsync();

        Assert.Equal((ResponseKind.KeepAlive, "0"), (first.Kind, meanwhile));
        await Poll.UntilAsync(async () =>
            !(await cluster.First.Client.AskAsync(HttpMethod.Get, "/api/v1/activity", headers: _login)).Contains(
                "RECURSIVE",
                StringComparison.Ordinal
            )
        );
        Assert.Equal("", await _other.RunAsync(Insert));
    }

    [Fact]
    public async Task A_socket_has_the_current_permissions_of_its_account()
    {
        await cluster.SetAsync("ada", "read");
        using var client = new FrameClient(cluster.First, isSocket: true, SecuredServer.Basic("ada"));
        using var stranger = new FrameClient(cluster.First, isSocket: true);
        string[] before = [await client.RunAsync(Count), await client.RunAsync(Insert)];

        await cluster.ChangeAsync(static list => new AccountChange.Remove(list.Revision, "ada"));
        string after = await client.RunAsync(Count);
        client.Reconnect();

        Assert.Equal(["0", "Fail 23", "Resend 5"], [.. before, after]);
        foreach (FrameClient refused in (FrameClient[])[client, stranger])
        {
            HttpRequestException error = await Assert.ThrowsAsync<HttpRequestException>(() => refused.RunAsync(""));
            Assert.Equal(HttpStatusCode.Unauthorized, error.StatusCode);
        }
    }

    [Fact]
    public async Task A_socket_must_reconnect_when_its_account_may_now_write_a_table()
    {
        await cluster.SetAsync("bob", "read");
        using var client = new FrameClient(cluster.First, isSocket: true, SecuredServer.Basic("bob"));
        string before = await client.RunAsync(Insert);

        await cluster.SetAsync("bob", "read", "write:t");
        string after = await client.RunAsync(Insert);
        client.Reconnect();

        Assert.Equal(("Fail 23", "Resend 5", "1"), (before, after, await client.RunAsync(Insert, Count)));
    }

    [Theory]
    [MemberData(nameof(Transports))]
    public async Task Another_account_can_neither_continue_nor_end_a_transaction(bool isSocket)
    {
        await cluster.SetAsync("eve", "read", "write");
        FrameClient owner = Open(isSocket: false);
        using var other = new FrameClient(cluster.First, isSocket, SecuredServer.Basic("eve"));
        await owner.RunAsync("BEGIN", Insert);

        ResponseFrame response = await other.SendAsync(owner.Prepare(Execute(Count)));

        Assert.Equal("RestartTransaction 517", Show(response));
        Assert.Equal("1", await owner.RunAsync("COMMIT", Count));
    }

    [Theory]
    [InlineData(4, 99)]
    [InlineData(5, 128)]
    [InlineData(56, 3)]
    [InlineData(63, 255)]
    [InlineData(67, 255)]
    [InlineData(71, 255)]
    [InlineData(72, 255)]
    [InlineData(80, 9)]
    public async Task A_malformed_frame_fails_and_the_socket_continues(int offset, byte value)
    {
        byte[] frame = Execute("SELECT ?", SqlValue.FromInteger(7)).Encode();
        frame[offset] = value;

        Assert.Equal("Fail 21", Show(await _other.SendAsync(frame)));
        Assert.Equal("0", await _other.RunAsync(Count));
    }

    [Fact]
    public async Task A_socket_has_the_size_limit_of_requests()
    {
        await using SqliteServer server = await SqliteServer.StartAsync(configure: static options =>
            options.RequestBytesMax = 100_000
        );
        using var client = new FrameClient(server, isSocket: true);

        ResponseFrame above = await client.RunAsync(Execute("SELECT length(?)", SqlValue.FromBlob(new byte[100_000])));
        ResponseFrame below = await client.RunAsync(Execute("SELECT length(?)", SqlValue.FromBlob(new byte[99_000])));

        // Another node may have a higher limit, and so may have committed the first attempt.
        RequestFrame write = Execute("INSERT INTO t VALUES (?)", SqlValue.FromBlob(new byte[100_000]));
        ResponseFrame resent = await client.ResendAsync(write with { Session = 1, Number = 1 });

        Assert.Equal(("Fail 18", "99000", "Unknown 18"), (Show(above), Show(below), Show(resent)));
    }

    [Fact]
    public async Task Idle_sockets_make_room_for_new_connections_but_a_transaction_keeps_its_socket()
    {
        await using SqliteServer server = await SqliteServer.StartAsync(configure: static options =>
            options.HttpConnectionsMax = 8
        );
        using var holder = new FrameClient(server, isSocket: true);
        FrameClient[] idle = [.. Enumerable.Range(0, 16).Select(_ => new FrameClient(server, isSocket: true))];
        _clients.AddRange(idle);
        await holder.RunAsync("CREATE TABLE t(a)", "BEGIN", Insert);

        foreach (FrameClient client in idle)
        {
            Assert.Equal("0", await client.RunAsync(Count));
        }

        Assert.Equal("1", await holder.RunAsync("COMMIT", Count));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_follower_names_the_leader_and_forwards_a_request_to_its_transaction()
    {
        await using SqliteServer first = await SqliteServer.StartAsync(configure: TestServer.BeCalm);
        await using SqliteServer second = await SqliteServer.StartAsync(first);
        using var client = new FrameClient(first, isSocket: false);
        await client.RunAsync("CREATE TABLE t(a)", "PRAGMA recursive_triggers=ON", "BEGIN", Insert);

        client.Reconnect(second);
        await client.RunAsync("COMMIT");
        ResponseFrame response = await client.RunAsync(Execute(Count));

        Assert.Equal(("1", ResponseStatus.None), (Show(response), response.Status));
        Assert.Equal($"{first.Server.Address}", System.Text.Encoding.UTF8.GetString(response.Leader.Span));
        Assert.Equal("1", await client.RunAsync("PRAGMA recursive_triggers"));
    }

    [Fact]
    public async Task A_stopping_node_closes_idle_sockets_and_lets_a_transaction_commit()
    {
        SqliteServer server = await SqliteServer.StartAsync(configure: static options =>
            (options.StopDelay, options.DrainTimeout) = (TimeSpan.Zero, TimeSpan.FromMinutes(1))
        );
        using var idle = new FrameClient(server, isSocket: true);
        using var busy = new FrameClient(server, isSocket: true);
        await idle.RunAsync("CREATE TABLE t(a)");
        await busy.RunAsync("BEGIN", Insert);
        Stream socket = await idle.StartAsync([]);

        Task stopping = server.DisposeAsync().AsTask();
        await Assert.ThrowsAnyAsync<IOException>(() => ReadAsync(socket));
        string commit = await busy.RunAsync("COMMIT");
        await stopping;

        Assert.Equal("", commit);
    }

    private FrameClient Open(bool isSocket)
    {
        _clients.Add(new FrameClient(cluster.First, isSocket, _login));
        return _clients[^1];
    }

    private async Task<FrameClient> OpenWithSessionAsync(bool isSocket)
    {
        FrameClient client = Open(isSocket);
        await client.RunAsync("DELETE FROM t");
        return client;
    }
}
