using Graft.Consensus;

namespace Graft;

/// <summary>A copy of the state before the first entry, used for a rebuild until the first snapshot exists.</summary>
/// <param name="machine">The state machine, which must run in this process and keep its state in memory.</param>
internal sealed class InitialState(IStateMachine machine)
{
    private byte[]? _bytes;

    /// <summary>Whether the copy is available.</summary>
    internal bool IsKept => Volatile.Read(ref _bytes) is not null;

    /// <summary>Captures the copy. Call before the first entry is applied.</summary>
    internal async ValueTask KeepAsync()
    {
        try
        {
            // Like any other state image, the copy is written while applying continues.
            _ = KeepAsync(await machine.CaptureAsync());
        }
#pragma warning disable CA1031 // Without a copy of the initial state, recovery requires a restart.
        catch (Exception exception) when (exception is not InvariantViolationException)
#pragma warning restore CA1031
        { }
    }

    private async Task KeepAsync(IStateImage image)
    {
        try
        {
            using (image)
            {
                using var saved = new MemoryStream();
                await image.WriteAsync(saved, CancellationToken.None);
                Volatile.Write(ref _bytes, saved.ToArray());
            }
        }
#pragma warning disable CA1031 // Without a copy of the initial state, recovery requires a restart.
        catch (Exception exception) when (exception is not InvariantViolationException)
#pragma warning restore CA1031
        { }
    }

    /// <summary>Restores the state machine from the copy.</summary>
    internal async ValueTask RestoreAsync()
    {
        using var saved = new MemoryStream(_bytes!, writable: false);
        await machine.RestoreAsync(saved);
    }
}
