using Graft.Run.Supervisor;

namespace Graft.Run.Tests;

public sealed class SupervisorVersionTests
{
    [Theory]
    [InlineData(false, false, false)]
    [InlineData(false, true, true)]
    [InlineData(true, true, false)]
    public void An_older_supervisor_is_refused_only_with_replicated_directories(
        bool isCurrent,
        bool hasDirectories,
        bool isRefused
    )
    {
        var hello = new MessageHeader(0, (byte)SupervisorMessage.Hello, 0, (ushort)(isCurrent ? 1 : 0), 1);

        string? refusal = SupervisorVersion.FindProblem(hello, [2, 0, 0, 0], hasDirectories);

        Assert.Equal(isRefused, refusal is not null);
        Assert.Equal(isRefused, refusal?.Contains("Restart the node", StringComparison.Ordinal) == true);
    }
}
