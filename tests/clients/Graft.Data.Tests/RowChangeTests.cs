using Graft.Sqlite;

namespace Graft.Data.Tests;

/// <summary>Tests <see cref="GraftDataSource.ReadChangesAsync"/>.</summary>
public sealed class RowChangeTests
{
    [Fact]
    [Trait("Tier", "All")]
    public void The_stream_continues_exactly_once_through_the_loss_of_each_node_and_an_outage() =>
        DataWorld.Play(static async world =>
        {
            GraftDataSource source = world.Connect();
            var options = new ChangeStreamOptions { Tables = ["t"], From = 0 };
            ChangeStreamException off = await Assert.ThrowsAsync<ChangeStreamException>(async () =>
                await source.ReadChangesAsync(options, CancellationToken.None).FirstAsync(CancellationToken.None)
            );
            await WriteAsync(SqlWire.Encode(new SqlRequest([new SqlStatement("CREATE TABLE t(a)")])));
            await WriteAsync(SqlWire.EncodeChangeRetention(ChangeRetention.Default));
            await using IAsyncEnumerator<long> received = source
                .ReadChangesAsync(options, CancellationToken.None)
                .Where(static change => change.Kind == RowChangeKind.Insert)
                .Select(static change => change.After![0].Integer)
                .GetAsyncEnumerator(CancellationToken.None);

            List<long> values = [];
            foreach (string lost in (string[])["", "a", "b", "c", "abc"])
            {
                Task<bool> waiting = received.MoveNextAsync().AsTask();
                await world.DelayAsync(50);
                Array.ForEach([.. lost], node => world.Silence($"{node}"));
                await WriteAsync(
                    SqlWire.Encode(new SqlRequest([new SqlStatement($"INSERT INTO t VALUES ({values.Count})")]))
                );
                if (lost == "abc")
                {
                    // The full tier outlasts the timeout of a call.
                    await world.DelayAsync(Testing.TestTier.Size(500, 25_000));
                    Assert.False(waiting.IsCompleted);
                    world.Heal();
                }

                Assert.True(await waiting);
                values.Add(received.Current);
                world.Heal();
            }

            Assert.Equal(ChangeStreamError.Disabled, off.Error);
            Assert.Equal([0, 1, 2, 3, 4], values);

            async Task WriteAsync(byte[] command) =>
                Assert.Null(
                    SqlWire
                        .DecodeAnswer(
                            (
                                await world.Nodes.Leader.Group().WriteAsync(command, default, CancellationToken.None)
                            ).Answer
                        )
                        .FirstFailure
                );
        });
}
