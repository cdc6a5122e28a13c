using Graft.Consensus;

namespace Graft;

/// <summary><content>Captures the current state for a snapshot.</content></summary>
internal sealed partial class Applier
{
    private async ValueTask CaptureAsync(CaptureRequest request)
    {
        if (request.GapBehind is not null && _effects.Parts.IsOpen)
        {
            // The final entry was lost, and no entry of a later term can follow until the gap's snapshot is written.
            await _effects.Parts.DiscardAsync();
            await CommitAsync(Applied);
        }

        if (_disk is { } disk && (request.GapBehind is not null || Executing is not { HasFlushingImages: true }))
        {
            await disk.CheckpointAsync();
        }

        IStateImage image;
        try
        {
            image = request.IsWithoutMachine ? EmptyImage.Instance : await _machine.CaptureAsync();
        }
        catch (NotSupportedException exception)
        {
            _host.CaptureRefused(exception);
            return;
        }

        LogIndex? gapEnd = null;
        if (request.GapBehind is { } end)
        {
            gapEnd = IndexGap.EndAfter(LogIndex.Max(end, Applied.Index));
            MarkGap(Applied.Index.Next);
            MarkGap(gapEnd.Value);
        }

        _host.Captured(new CapturedState(Position, State.Encode(), image, gapEnd));
    }

    private void MarkGap(LogIndex index)
    {
        State.Skips.Add(index);
        _rows?.MarkChanged(new StateKey(StateRowKind.Skip, index.Value));
    }
}
