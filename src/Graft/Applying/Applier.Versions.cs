namespace Graft;

/// <summary><content>Tracks the active state machine version (docs/internals/node.md, V1 to V3).</content></summary>
internal sealed partial class Applier
{
    private void Activate(int version)
    {
        if (version > State.MachineVersion)
        {
            State.MachineVersion = version;
            AcceptVersion();
            _rows?.MarkChanged(new StateKey(StateRowKind.MachineVersion));
        }
    }

    // Call before the state machine sees any command or snapshot of the active version. The exception blames no entry,
    // so the activation can't be skipped.
    private void AcceptVersion()
    {
        int supported = MachineVersion.Of(_machine);
        if (State.MachineVersion > supported)
        {
            throw new ApplyHaltedException(
                _context.Group,
                Applied.Index.Next,
                $"The group has activated state machine version {State.MachineVersion}, but {_machine} on this node "
                    + $"supports only versions up to {supported}. Upgrade the application on this node and restart it."
            );
        }

        _host.VersionActivated(State.MachineVersion);
    }
}
