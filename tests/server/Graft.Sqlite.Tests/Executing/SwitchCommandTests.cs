using Graft.Network;

namespace Graft.Sqlite.Tests;

/// <summary>Tests the command that switches from statement replication to effects replication.</summary>
public sealed class SwitchCommandTests
{
    [Fact]
    public async Task The_switch_keeps_data_and_accounts_and_drops_the_nodes_rows()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        await database.ExecuteAsync("CREATE TABLE t(a); INSERT INTO t VALUES (1)");
        await database.ApplyCommandsAsync(SqlWire.Encode(new AccountChange.Put(0, "ada", AccountRights.None, null)));
        await database.CommitAsync(new StateRow("key"u8.ToArray(), "another client's result"u8.ToArray()));
        UInt128 digest = await database.DigestAsync();

        SqlAnswer answer = await database.SwitchAsync(database.Machine.SwitchCommand(onlyIfNew: false));

        Assert.Null(answer.FirstFailure);
        Assert.Equal(ReplicationMode.Effects, database.Machine.Replication);
        Assert.Equal(digest, await database.DigestAsync());
        Assert.Equal(["ada"], database.Machine.Accounts.Accounts.Keys);
        Assert.Equal(-1, (await database.FileAsync()).AsSpan().IndexOf("another client's result"u8));
        Assert.Equal("changed 1 last 2", TestDatabase.Text(await database.ExecuteAsync("INSERT INTO t VALUES (2)")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_switch_also_agrees_on_the_engine_of_a_new_cluster_and_can_be_repeated(bool onlyIfNew)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(agrees: false);
        byte[] command = database.Machine.SwitchCommand(onlyIfNew);

        await database.SwitchAsync(command);

        Assert.True(database.Machine.IsOwnInForce);
        Assert.Null((await database.AgreeAsync(command)).FirstFailure);
        Assert.Equal(PageChange.None, SqlEffects.Read(database.Leader.LastApplied.Effects.Span).Change);
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("older rules", RejectReason.Malformed, "Upgrade all members")]
    [InlineData("existing cluster", RejectReason.Malformed, "already replicates statements")]
    [InlineData("truncated", RejectReason.Malformed, "Expected")]
    [InlineData("no administrator", RejectReason.Unauthorized, "ada lacks the permission admin")]
    public async Task A_switch_that_may_not_happen_is_rejected_without_an_entry(
        string flaw,
        RejectReason reason,
        string message
    )
    {
        SqlRules rules = flaw == "older rules" ? RuleSets.Third : RuleSets.Seventh;
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements, options =>
            options with
            {
                Rules = rules,
            }
        );
        byte[] command = database.Machine.SwitchCommand(onlyIfNew: flaw == "existing cluster");
        if (flaw == "no administrator")
        {
            Verifier password = Verifier.OfPassword("correct horse");
            await database.AgreeAsync(SqlWire.Encode(new AccountChange.Put(0, "ada", AccountRights.None, password)));
            string salt = Convert.ToBase64String(password.Salt.Span);
            command = new CommandSender(SenderKind.Password, "ada", salt, HasFullAccess: false).Wrap(command);
        }

        RejectedException rejected = await Assert.ThrowsAsync<RejectedException>(() =>
            database.SwitchAsync(flaw == "truncated" ? command[..^1] : command)
        );

        Assert.Equal(reason, rejected.Reason);
        Assert.Contains(message, rejected.Message, StringComparison.Ordinal);
        Assert.Null((await database.ExecuteAsync("CREATE TABLE t(a)")).FirstFailure);
    }

    [Fact]
    public async Task An_exception_during_the_switch_is_a_rejection_and_the_executor_never_copies_again()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        byte[] command = database.Machine.SwitchCommand(onlyIfNew: false);
        var executor = (SqlExecutor)await database.Leader.GetExecutorAsync();
        executor.InjectFault = static () => throw new FormatException("bug");

        Assert.Throws<RejectedException>(() => executor.Execute(new ExecutionId(1, 1), command, database.NextEntry()));

        executor.InjectFault = null;
        Assert.Empty(Directory.GetFiles(database.Directory, "image-*"));
        Assert.Throws<RejectedException>(() => executor.Execute(new ExecutionId(1, 2), command, database.NextEntry()));
    }

    /// <summary>A node takes <c>Malformed</c> to mean that the database exists, and agrees on statements.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_failure_in_the_switch_of_a_new_cluster_is_not_reported_as_malformed(int point)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements, agrees: false);
        database.Leader.PartBytesMax = 1000;
        var executor = (SqlExecutor)await database.Leader.GetExecutorAsync();
        executor.InjectFault = () => _ = --point == 0 ? throw new FormatException("bug") : 0;

        RejectedException rejected = await Assert.ThrowsAsync<RejectedException>(() =>
            database.SwitchAsync(database.Machine.SwitchCommand(onlyIfNew: true))
        );

        Assert.Equal(RejectReason.ApplyHalted, rejected.Reason);
    }

    [Fact]
    public async Task Without_an_executor_the_switch_is_an_error()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);

        SqlAnswer answer = await database.AgreeAsync(database.Machine.SwitchCommand(onlyIfNew: false));

        Assert.Equal(SqlErrors.NoExecutor, answer.Refusal?.Message);
        Assert.Equal(ReplicationMode.Statements, database.Machine.Replication);
    }
}
