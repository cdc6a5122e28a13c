namespace Graft.Simulation.Core;

/// <summary>The node that receives repeated reads during a scripted fault scenario.</summary>
internal sealed class ReadTarget
{
    internal int Slot { get; private set; } = -1;

    internal long Until { get; private set; }

    /// <summary>A generation counter. Reads scheduled for an earlier generation are skipped.</summary>
    internal ulong Number { get; private set; }

    internal void Begin(int slot, long until)
    {
        (Slot, Until) = (slot, until);
        Number++;
    }
}
