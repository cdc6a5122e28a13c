using System.Globalization;
using System.Text;
using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>
/// The effects of appending a command to the list. They record everything that the executor assumed, so that each node
/// can check those assumptions.
/// </summary>
/// <param name="IsPoisoned">Whether applying the effects throws on every node.</param>
/// <param name="Position">The length of the executor's list.</param>
/// <param name="Previous">The last command in that list.</param>
/// <param name="Command">The command.</param>
/// <param name="At">The executor's timestamps and seed, and the index if the command depends on the index.</param>
/// <param name="Padding">The number of filler bytes.</param>
internal readonly record struct ListEffects(
    bool IsPoisoned,
    int Position,
    string Previous,
    string Command,
    AppliedAt At,
    int Padding
)
{
    /// <summary>Returns whether effects that begin with these bytes are poisoned.</summary>
    internal static bool StartsPoisoned(ReadOnlySpan<byte> bytes) => bytes.StartsWith("!"u8);

    internal byte[] Encode()
    {
        byte[] head = Encoding.UTF8.GetBytes(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{(IsPoisoned ? '!' : '+')} {Position} {Previous} {Command} "
                    + $"{(EffectsWorkload.NeedsIndex(Command) ? At.Index : LogIndex.Zero).Value} "
                    + $"{At.Time.UtcTicks} {At.Clock.UtcTicks} {At.Seed} {Padding}\n"
            )
        );
        byte[] bytes = new byte[head.Length + Padding];
        head.CopyTo(bytes, 0);
        for (int i = head.Length; i < bytes.Length; i++)
        {
            // The period is a prime, so that parts in the wrong order differ.
            bytes[i] = (byte)((i + Position) % 251);
        }

        return bytes;
    }

    /// <summary>Returns the first line of encoded effects.</summary>
    internal static string HeadOf(ReadOnlySpan<byte> bytes) =>
        Encoding.UTF8.GetString(bytes[..Math.Max(0, bytes.IndexOf((byte)'\n'))]);
}
