using Graft.Sqlite;

namespace Graft.Server.Tests;

public sealed class NumberedWritesTests
{
    [Fact]
    public async Task A_refused_second_attempt_leaves_the_outcome_of_the_first_one_unknown()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        var writes = new NumberedWrites(server.Server.Database.Group, TimeProvider.System);
        var lost = new UnknownOutcomeException("The answer was lost.", default);
        var failures = new Queue<Exception>([lost, new RejectedException(RejectReason.DiskFull, "The disk is full.")]);

        Exception? thrown = await Record.ExceptionAsync(async () =>
            await writes.SendAsync(
                _ => ValueTask.FromException<int>(failures.Dequeue()),
                TimeSpan.FromMinutes(1),
                TestContext.Current.CancellationToken
            )
        );

        Assert.Same(lost, thrown);
        Assert.Empty(failures);
    }
}
