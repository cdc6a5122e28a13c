using Graft.Consensus;

namespace Graft.Tests.Machines;

public sealed class MachineQueriesTests
{
    private readonly ApplyProgress _progress = new() { Applied = EntryId.Of(1, 5) };
    private readonly ApplierQueue _queue = new(new GroupId(1), deadlines: null, disk: null);

    [Fact]
    public async Task A_result_has_the_index_at_which_its_query_began()
    {
        QueryResult result = await ReadAsync(_ => _progress.Applied = EntryId.Of(1, 9));

        Assert.Equal(new LogIndex(5), result.Applied);
    }

    [Fact]
    public async Task A_wrong_state_is_not_queried()
    {
        _progress.Wrong = ApplyProgressTests.Rebuild.Why;

        await Assert.ThrowsAsync<ReadFailedException>(() => ReadAsync(static _ => Assert.Fail("The query ran.")));
    }

    [Fact]
    public async Task A_query_that_throws_fails_and_releases_its_read()
    {
        await Assert.ThrowsAsync<QueryFailedException>(() => ReadAsync(static _ => throw new IOException("It threw.")));

        Assert.Equal(0, _queue.ReadsRunning);
    }

    private async Task<QueryResult> ReadAsync(Action<IStateMachine> visit)
    {
        var queries = new MachineQueries(new CountingMachine(), _queue, new ReplayHost(onIneffective: null), _progress);
        var read = new PendingRead(ReadConsistency.Local, query: null, Instant.Never, CancellationToken.None)
        {
            Visit = visit,
        };
        _queue.Add(read);
        Assert.Same(read, _queue.Take());
        await queries.AnswerAsync(read);
        Assert.True(read.IsEnded);
        return await read.Task;
    }
}
