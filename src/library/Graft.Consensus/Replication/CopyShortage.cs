using System.Globalization;

namespace Graft.Consensus;

/// <summary>
/// Describes under-replicated entries: too few voters store them in full, because a witness stood in for an unavailable
/// member.
/// </summary>
/// <param name="Above">The entries above this index are affected.</param>
/// <param name="Copies">The number of voters that store them in full.</param>
/// <param name="Wanted">The number of full copies needed for one to survive the loss of any minority.</param>
/// <remarks>
/// If the members that store these entries fail, no leader can be elected until one of them returns. If their disks are
/// lost, so are the entries.
/// </remarks>
public readonly record struct CopyShortage(LogIndex Above, int Copies, int Wanted)
{
    /// <summary>Whether only one voter stores the entries in full.</summary>
    public bool IsSingleCopy => Copies <= 1;

    /// <summary>Describes the problem and its remedy for an operator. The wording may change.</summary>
    public string Explain()
    {
        (string name, string holders, string failure) = IsSingleCopy
            ? ("Single copy", "one voter", "If that voter fails, no leader can be elected until it returns")
            : (
                "Too few copies",
                string.Create(CultureInfo.InvariantCulture, $"{Copies} voters"),
                "If those voters fail, no leader can be elected until one of them returns"
            );
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{name}: the entries after index {Above} are stored in full on only {holders} instead of {Wanted}, "
                + $"because a witness stood in for an unavailable member. {failure}. If the remaining copies are "
                + $"lost, these entries cannot be recovered. Start or reconnect the missing member, or add a new one."
        );
    }
}
