using Graft.Network;
using Graft.Server;
using Graft.Testing;
using Graft.Tests.Support;

namespace Graft.Cli.Tests;

/// <summary>Tests that commands that run until Ctrl+C exit earlier when given <c>--timeout</c>.</summary>
public sealed class FollowTests
{
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("events")]
    [InlineData("log", "tail")]
    public async Task A_follow_command_exits_cleanly_at_its_timeout(params string[] command)
    {
        string directory = Directory.CreateTempSubdirectory("graft-cli-").FullName;
        try
        {
            var options = new ServerOptions
            {
                DataDirectory = directory,
                Listen = new NodeAddress("127.0.0.1", 0),
                Found = true,
                ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
            };
            await using GraftServer server = await GraftServer.StartAsync(
                options,
                TestContext.Current.CancellationToken
            );
            var time = new VirtualTime();
            var heard = new FirstLine();
            Terminal terminal = new TestTerminal().Terminal with { Time = time, Out = heard };

            // The timeout ends the command in virtual time, but also limits connecting in real time.
            Task<int> following = GraftProgram.RunAsync(
                [.. command, "--timeout", HangLimit.Argument, "-c", server.Address.ToString()],
                terminal
            );
            await heard.Come;
            while (time.Elapsed < HangLimit.Duration)
            {
                List<Action> due = time.MoveToNext();
                Assert.NotEmpty(due);
                due.ForEach(static each => each());
            }

            Assert.Equal(0, await following);
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    [Fact]
    public void Nodes_that_never_answered_are_a_failure()
    {
        var time = new VirtualTime();
        Invocation run = GraftProgram.Read(
            ["events", "--timeout", "3s", "-c", "a:1"],
            new TestTerminal().Terminal with
            {
                Time = time,
            }
        );
        using var end = new FollowCancellation(run, CancellationToken.None);
        Assert.False(end.Token.IsCancellationRequested);

        time.MoveToNext().ForEach(static due => due());

        Assert.True(end.Token.IsCancellationRequested);
        Failure failure = Assert.Throws<FailureException>(() => end.Code()).Failure;
        Assert.Equal((FailureCode.Unreachable, "a:1 did not respond within 3 s"), (failure.Code, failure.Message));
    }

    private sealed class FirstLine : StringWriter
    {
        private readonly TaskCompletionSource _come = new(TaskCreationOptions.RunContinuationsAsynchronously);

        internal Task Come => _come.Task;

        public override Task WriteAsync(string? value)
        {
            _come.TrySetResult();
            return Task.CompletedTask;
        }
    }
}
