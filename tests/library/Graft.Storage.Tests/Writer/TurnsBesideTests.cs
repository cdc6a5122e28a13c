using static Graft.Storage.Tests.Log.LogFixture;

namespace Graft.Storage.Tests.Writer;

/// <summary>Groups run their turns inside durability callbacks, so a turn must never wait for the disk.</summary>
public sealed class TurnsBesideTests : IDisposable
{
    private const ulong Writes = 200;

    private readonly GatedDisk _disk = new(new MemoryDisk());

    public void Dispose() => _disk.Dispose();

    [Fact]
    public void A_write_that_is_submitted_in_a_turn_begins_no_segment_there()
    {
        bool isInTurn = false;
        int inTurns = 0;
        _disk.Flushing = () => inTurns += isInTurn ? 1 : 0;
        WriteAheadLog log = Open(_disk);
        var options = new LogWriterOptions
        {
            Tell = tell =>
            {
                isInTurn = true;
                tell();
                isInTurn = false;
            },
        };
        var writer = new BatchWriter(log, options, TimeProvider.System);
        var group = new Successive(writer);

        group.SubmitNext();
        while (writer.HasWrites)
        {
            if (writer.Write())
            {
                writer.Flush();
            }

            writer.KeepReady();
        }

        Assert.Equal(Writes, log.LastOf(G).Index.Value);
        Assert.True(log.DiskBytes > 4 * log.SegmentBytes, $"{log.DiskBytes} bytes");
        Assert.Equal(0, inTurns);
        writer.Close();
    }

    /// <summary>Submits the next write as soon as the last is durable.</summary>
    private sealed class Successive(BatchWriter writer) : ILogCompletion
    {
        private ulong _index;

        internal void SubmitNext()
        {
            var write = new LogWrite();
            write.Begin(G);
            write.Add(Entry(1, ++_index, size: 4000));
            writer.Submit(write, this);
        }

        void ILogCompletion.Durable(LogWrite write, FlushToken token)
        {
            if (_index < Writes)
            {
                SubmitNext();
            }
        }

        void ILogCompletion.NoSpace(LogWrite write) => Assert.Fail("There is space.");

        void ILogCompletion.Failed(LogWrite write, Exception why) => Assert.Fail(why.Message);
    }
}
