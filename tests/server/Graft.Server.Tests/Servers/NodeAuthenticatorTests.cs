using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server.Tests;

public sealed class NodeAuthenticatorTests
{
    private static readonly Hello Caller = new() { Kind = ConnectionKind.Call };

    [Fact]
    public void A_command_sent_before_the_cluster_is_ready_is_retryable()
    {
        bool takesCommands = false;
        var desk = new NodeAuthenticator(null, static () => AccountList.Empty, TimeProvider.System)
        {
            AcceptsCommands = () => takesCommands,
        };
        byte[] command = SqlWire.Encode(new SqlRequest([new SqlStatement("CREATE TABLE t(a)")]));

        OverloadedException early = Assert.Throws<OverloadedException>(() =>
            desk.AdmitWrite(Caller, WriteForm.Command, command)
        );
        Assert.True(early.RetryAfter > TimeSpan.Zero);

        takesCommands = true;
        Assert.Equal(command, desk.AdmitWrite(Caller, WriteForm.Command, command));
    }
}
