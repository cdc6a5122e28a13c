namespace Graft.Run.Supervisor;

// The bugs that the simulator's files layer must find.
internal static partial class Planted
{
    internal const bool SyncReturnsEarly = Id == nameof(SyncReturnsEarly); // a sync doesn't wait for its barrier
}
