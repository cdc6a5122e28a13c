namespace Graft.Run.Supervisor;

/// <summary>The outcome of an attempt to complete a call with one of the <see cref="TrackedDescriptors"/>.</summary>
internal enum InstallOutcome
{
    /// <summary>The call is still suspended, and must be left to the kernel.</summary>
    Declined,

    /// <summary>The call will arrive again, with a <see cref="DescriptorReservation"/>.</summary>
    Restarted,
    Installed,
}
