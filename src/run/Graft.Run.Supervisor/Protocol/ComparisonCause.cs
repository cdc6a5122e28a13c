namespace Graft.Run.Supervisor;

/// <summary>
/// Why a file's written ranges are unknown or too large. The values are in the database field of a
/// <see cref="SupervisorMessage.Reply"/>.
/// </summary>
internal enum ComparisonCause : byte
{
    /// <summary>The ranges are those of the application's calls.</summary>
    None = 0,
    Mapping = 1,
    HiddenProcess = 2,
    UntrackedDescriptor = 3,
    OtherWriter = 4,
    NoWatch = 5,
}
