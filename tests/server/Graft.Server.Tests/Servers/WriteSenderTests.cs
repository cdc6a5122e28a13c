using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>Every write carries its sender, who is authorized at the write's position in the log.</summary>
[Trait("Tier", "All")]
public sealed class WriteSenderTests : IAsyncLifetime
{
    private const string Insert = "INSERT INTO t VALUES (1)";

    private readonly SecuredServer _cluster = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private SqliteDatabase Database => _cluster.First.Server.Database;

    public async ValueTask InitializeAsync()
    {
        await _cluster.InitializeAsync();
        await Database.ExecuteAsync(new SqlRequest([new SqlStatement("CREATE TABLE t(a)")]), default, Token);
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Writes_from_every_entrance_name_their_sender_in_the_log()
    {
        await _cluster.SetAsync("root", "admin");
        string token = await _cluster.AddTokenAsync("root");
        const string Execute = $$$"""{"type":"execute","stmt":{"sql":"{{{Insert}}}"}}""";
        const string Begin = """{"type":"execute","stmt":{"sql":"BEGIN"}}""";
        const string Commit = """{"type":"execute","stmt":{"sql":"COMMIT"}}""";
        LogIndex first = (await Database.Group.StatusAsync()).Commit.Next;

        await PostAsync("/db/execute", $"""["{Insert}"]""");
        await PostAsync("/db/request", $"""["{Insert}"]""");
        await PostAsync("/db/execute?queue", $"""["{Insert}"]""");
        await PostAsync("/db/execute?queue&wait", $"""["{Insert}"]""");
        await PostAsync("/db/load", Insert);
        await PostAsync("/db/load", Insert + new string(' ', 600_000));
        await PostAsync("/v2/pipeline", $$"""{"requests":[{{Execute}},{{Begin}},{{Execute}},{{Commit}}]}""");
        await PostAsync("/api/v1/users", """{"name":"ada"}""");
        await using CallConnection connection = await ConnectAsync(token);
        await WriteAsync(connection, SqlWire.Encode(new SqlRequest([new SqlStatement(Insert)])));

        // A page of the log is limited in bytes, and the script's entries also carry its pages.
        List<LogLine> commands = [];
        for (LogIndex next = first, last = (await Database.Group.StatusAsync()).Commit; next <= last; next = next.Next)
        {
            LogPage log = await Database.Group.ReadLogAsync(next, 1, Token);
            commands.AddRange(log.Entries.Where(static entry => !entry.Command.IsEmpty));
        }

        Assert.InRange(commands.Count, 10, int.MaxValue);
        Assert.All(commands, static entry =>
        {
            Assert.True(CommandSender.IsPresent(entry.Command.Span), SqlWire.Describe(entry.Command));
            Assert.Equal("root", CommandSender.Read(entry.Command, out _).User);
        });
        Assert.Equal(Insert, SqlWire.Describe(commands[0].Command));

        async Task PostAsync(string path, string body) =>
            Assert.StartsWith(
                "20",
                await _cluster.First.Client.AskAsync(HttpMethod.Post, path, body, headers: SecuredServer.Bearer(token)),
                StringComparison.Ordinal
            );
    }

    [Theory]
    [InlineData("remove", "user ada no longer exists")]
    [InlineData("revoke", "was revoked")]
    [InlineData("password", "the password of ada has changed")]
    [InlineData("demote", "ada no longer has the permissions")]
    public async Task A_write_is_rejected_if_its_sender_lost_access_before_it_reached_the_log(
        string change,
        string error
    )
    {
        await _cluster.SetAsync("ada", "read", "write");
        await _cluster.AddTokenAsync("ada");
        Account ada = Database.Machine.Accounts.Accounts["ada"];
        string id = Database.Machine.Accounts.Tokens.Keys.Single();
        Login login = change == "revoke" ? new Login(LoginKind.Token, id, 0) : new Login(LoginKind.User, "ada", 0);
        var sender = CommandSender.Of("ada", ada.Rights, login, ada.Password!);
        Assert.Null(await InsertAsync(sender));
        await using SqlTransaction transaction = await Database.BeginAsync(
            new SqlTransactionOptions { Sender = sender },
            default,
            Token
        );
        await transaction.ExecuteAsync(new SqlRequest([new SqlStatement(Insert)]), Token);

        await _cluster.ChangeAsync(list =>
            change switch
            {
                "remove" => new AccountChange.Remove(list.Revision, "ada"),
                "revoke" => new AccountChange.RevokeToken(list.Revision, id),
                "password" => new AccountChange.Put(list.Revision, "ada", ada.Rights, Verifier.OfPassword("another")),
                _ => new AccountChange.Put(list.Revision, "ada", ada.Rights.Change("write", isGranted: false)!, null),
            }
        );

        Assert.Contains(error, await InsertAsync(sender), StringComparison.Ordinal);
        TransactionRefusedException refused = await Assert.ThrowsAsync<TransactionRefusedException>(() =>
            transaction.CommitAsync(default, Token).AsTask()
        );
        Assert.Contains(error, refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_write_accepted_without_a_login_is_rejected_once_the_cluster_has_users()
    {
        await using SqliteServer open = await SqliteServer.StartAsync();
        await open.Client.PostAsync("/db/execute", """["CREATE TABLE t(a)"]""");
        GraftGroup group = open.Server.Node.Group();
        LogPage log = await group.ReadLogAsync((await group.StatusAsync()).Commit, 1, Token);
        CommandSender sender = CommandSender.Read(log.Entries[0].Command, out _);
        Assert.Null(await InsertAsync(sender));

        await _cluster.SetAsync("ada");

        Assert.Contains("without credentials", await InsertAsync(sender), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_former_administrator_cannot_change_accounts()
    {
        await _cluster.SetAsync("ada", "admin");
        AccountList before = Database.Machine.Accounts;
        Account ada = before.Accounts["ada"];
        var sender = CommandSender.Of("ada", ada.Rights, new Login(LoginKind.User, "ada", 0), ada.Password!);
        await _cluster.SetAsync("ada", "read", "write");

        var promote = new AccountChange.Put(Database.Machine.Accounts.Revision, "ada", ada.Rights, null);
        WriteResult result = await Database.Group.WriteAsync(sender.Wrap(SqlWire.Encode(promote)), default, Token);

        Assert.Equal("ada lacks the permission admin", SqlWire.DecodeAnswer(result.Answer).Refusal?.Message);
    }

    [Fact]
    public async Task A_client_cannot_choose_the_sender_of_its_write()
    {
        await _cluster.SetAsync("ada", "read", "write");
        await using CallConnection connection = await ConnectAsync(await _cluster.AddTokenAsync("ada"));

        CallReply reply = await WriteAsync(
            connection,
            CommandSender.Anonymous.Wrap(SqlWire.Encode(new SqlRequest([new SqlStatement(Insert)])))
        );

        Assert.Equal(ReplyStatus.Rejected, reply.Status);
    }

    private static async Task<CallReply> WriteAsync(CallConnection connection, byte[] command) =>
        await connection.CallAsync(
            CallMethod.Write,
            GraftNode.DefaultGroup,
            new WriteCall(WriteForm.Command, default, command).Encode(),
            TimeSpan.FromMinutes(1),
            Token
        );

    private async Task<CallConnection> ConnectAsync(string token) =>
        await CallConnection.OpenAsync(
            new CallConnectionOptions { Credential = Credential.OfToken(token) },
            new SocketNetwork(),
            _cluster.First.Server.Address,
            TimeProvider.System,
            Token
        );

    private async Task<string?> InsertAsync(CommandSender sender)
    {
        var request = new SqlRequest([new SqlStatement(Insert)]) { Sender = sender };
        return (await Database.ExecuteAsync(request, default, Token)).Answer.FirstFailure?.Message;
    }
}
