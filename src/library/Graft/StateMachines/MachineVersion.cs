namespace Graft;

/// <summary>Reads the version that a state machine declares.</summary>
internal static class MachineVersion
{
    /// <summary>Returns the highest version that a state machine supports, which is 0 if none is declared.</summary>
    /// <exception cref="ArgumentException">The declared version is negative.</exception>
    internal static int Of(object machine) =>
        (machine as IVersionedStateMachine)?.SupportedVersion switch
        {
            null => 0,
            >= 0 and int version => version,
            int negative => throw new ArgumentException(
                $"The SupportedVersion of {machine} must not be negative, but was {negative}.",
                nameof(machine)
            ),
        };
}
