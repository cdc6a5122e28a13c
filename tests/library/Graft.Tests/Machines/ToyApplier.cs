using Graft.Consensus;
using Graft.Tests.Support;

namespace Graft.Tests.Machines;

/// <summary>An applier with a <see cref="ToyExecutingMachine"/>, outside any group.</summary>
internal sealed class ToyApplier
{
    private readonly WorldContext _world;

    private ToyApplier(WorldContext world, ToyStore store, ApplyCrashMarker? marker)
    {
        (_world, Store, Machine) = (world, store, new ToyExecutingMachine(store));
        Harness = new ApplierHarness(world, Machine, note: marker);
    }

    internal ToyStore Store { get; }

    internal ToyExecutingMachine Machine { get; }

    internal ApplierHarness Harness { get; }

    internal Applier Applier => Harness.Applier;

    internal EntryOutcome this[ulong index] => Harness.Outcomes[index];

    internal static async Task<ToyApplier> OpenAsync(
        WorldContext world,
        ToyStore? store = null,
        ApplyCrashMarker? marker = null
    )
    {
        var toy = new ToyApplier(world, store ?? new ToyStore(), marker);
        await toy.Harness.OpenAsync();
        return toy;
    }

    /// <summary>Opens an applier on an empty state, and applies a whole log.</summary>
    internal static async Task<ToyApplier> ApplyAsync(WorldContext world, EffectsLog log)
    {
        ToyApplier toy = await OpenAsync(world);
        await toy.ApplyAsync(log);
        return toy;
    }

    /// <summary>Applies the rest of a log in one batch.</summary>
    internal Task ApplyAsync(EffectsLog log) => Harness.ApplyAsync(log.Entries, log.Last, () => int.MaxValue);

    /// <summary>Kills the process, and opens the stored state again.</summary>
    internal Task<ToyApplier> RestartAsync()
    {
        Harness.Kill();
        return OpenAsync(_world, Store);
    }

    internal async Task<string> ReadAsync()
    {
        var read = new PendingRead(
            ReadConsistency.Local,
            ReadOnlyMemory<byte>.Empty,
            Instant.Never,
            CancellationToken.None
        );
        ValueTask<QueryResult> result = read.Task;
        Applier.Submit(read);
        return TestCluster.Text((await result).Answer);
    }

    /// <summary>Takes a snapshot, and returns its last entry and its content.</summary>
    internal async Task<(EntryId Last, byte[] Content)> SnapshotAsync(bool isForGap = false)
    {
        CapturedState? before = Harness.Captured;
        if (isForGap)
        {
            Applier.CaptureForGap(Applier.Applied.Index);
        }
        else
        {
            Applier.Capture();
        }

        await _world.UntilAsync(() => !ReferenceEquals(Harness.Captured, before), "the state is captured");
        using var content = new MemoryStream();
        await content.WriteAsync(Harness.Captured!.Head, CancellationToken.None);
        await Harness.Captured.Image.WriteAsync(content, CancellationToken.None);
        return (Harness.Captured.Last, content.ToArray());
    }

    internal async Task RestoreAsync((EntryId Last, byte[] Content) snapshot)
    {
        Applier.Submit(new RestoreRequest(snapshot.Last, new MemoryStream(snapshot.Content), IsWithoutMachine: false));
        await _world.UntilAsync(() => Harness.Position?.Applied == snapshot.Last, "the snapshot is restored");
    }
}
