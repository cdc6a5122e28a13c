namespace Graft.Sqlite.Tests;

/// <summary>Tests recording command senders in the log, introduced in rule set 4.</summary>
public sealed class CommandSenderTests
{
    private static readonly byte[] Create = SqlWire.Encode(TestDatabase.Request("CREATE TABLE t(a)"));

    [Fact]
    public async Task Rule_set_3_neither_writes_nor_accepts_senders()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Rules = RuleSets.Third,
            }
        );

        Assert.Equal(Create, database.Machine.WithSender(Create, CommandSender.Anonymous).ToArray());
        Assert.Equal(
            "Expected a command of a kind from 1 to 16, found kind 64.",
            await ApplyAsync(database, CommandSender.Anonymous.Wrap(Create))
        );
    }

    [Fact]
    public void A_part_from_a_restricted_user_is_not_described_as_an_account_change()
    {
        using var prefix = new SqlByteWriter();
        SqlCommandCodec.WriteAs(prefix, "ada");
        byte[] command = [.. prefix.Written, .. CommandParts.EncodeBegin(1)];

        Assert.Equal("part of a multi-part request (as an account)", SqlWire.Describe(command));
    }

    [Fact]
    public async Task Malformed_and_nested_senders_are_rejected()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        byte[] command = new CommandSender(SenderKind.Token, "ada", "id", HasFullAccess: true).Wrap(Create);

        for (int length = 0; length <= command.Length; length++)
        {
            Assert.NotNull(await ApplyAsync(database, command[..length]));
            Assert.NotEmpty(SqlWire.Describe(command.AsMemory(0, length)));
        }

        Assert.NotNull(await ApplyAsync(database, CommandSender.Anonymous.Wrap(CommandSender.Anonymous.Wrap(Create))));
        Assert.Null(await ApplyAsync(database, CommandSender.Anonymous.Wrap(Create)));
    }

    [Fact]
    public void A_change_of_accounts_is_alone_in_its_batch_with_a_sender_too() =>
        Assert.True(
            SqlCommandCodec.StandsAlone(
                CommandSender.Anonymous.Wrap(SqlWire.Encode(new AccountChange.Remove(0, "ada")))
            )
        );

    private static async Task<string?> ApplyAsync(TestDatabase database, byte[] command) =>
        SqlWire.DecodeAnswer((await database.ApplyCommandsAsync(command))[0]).FirstFailure?.Message;
}
