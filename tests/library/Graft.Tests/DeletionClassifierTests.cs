using System.Text.Json;
using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Storage;

namespace Graft.Tests;

public sealed class DeletionClassifierTests
{
    private const long Capacity = 3 << 20;

    [Fact]
    public void A_full_state_rejects_short_insertions_and_recovers_through_a_long_deletion() =>
        MemoryCluster.Play(static async cluster =>
        {
            var disk = new SimulatedDisk(new SeededRandom(1)) { QuotaBytes = Capacity };
            var json = JsonSerializerOptions.Default.GetTypeInfo<string>();
            cluster.Around = (_, _) => new TypedStateMachine<string, string>(new Texts(), json, json);
            cluster.Configure = static (_, options) =>
                (options.SegmentBytes, options.CommandBytesMax) = (128 << 10, 30_000);
            cluster.ChangeSeams = (_, seams) =>
                seams with
                {
                    Disk = disk,
                    MeasureDisk = () => new DiskCapacity(Capacity - disk.UsedBytes, Capacity),
                };
            GraftNode node = await cluster.StartAsync("a");
            await Assert.ThrowsAsync<RejectedException>(() => WriteAsync('+', 20_000, count: 200));

            RejectedException full = await Assert.ThrowsAsync<RejectedException>(() => WriteAsync('+', 200, 2000));
            await WriteAsync('-', 20_000, count: 1);
            await cluster.World.DelayAsync(TimeSpan.FromSeconds(10));

            Assert.Equal(RejectReason.DiskFull, full.Reason);
            Assert.InRange(full.ExcessBytes, 1, 1 << 20);
            await WriteAsync('+', 20_000, count: 40);

            async Task WriteAsync(char operation, int length, int count)
            {
                for (int i = 0; i < count; i++)
                {
                    await MemoryCluster.WriteAsync(node, $"\"{operation}{new string('x', length)}\"");
                    await cluster.World.DelayAsync(TimeSpan.FromMilliseconds(10));
                }
            }
        });

    private sealed class Texts : IStateMachine<string, string>, IDeletionClassifier<string>
    {
        private long _bytes;

        public bool IsDeletion(string command) => command[0] == '-';

        public string Apply(string command, AppliedAt at)
        {
            _bytes = IsDeletion(command) ? 0 : _bytes + command.Length;
            return "";
        }

        public void Save(Stream snapshot) => snapshot.Write(new byte[_bytes]);

        public void Load(Stream snapshot) => _bytes = snapshot.Length;
    }
}
