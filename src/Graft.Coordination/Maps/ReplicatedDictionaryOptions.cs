using System.Text;

namespace Graft.Coordination;

/// <summary>
/// The size limits of a replicated dictionary. Each write carries the limits of the application that sends it.
/// </summary>
/// <remarks>Every node keeps all entries in memory, and writes all of them to each snapshot.</remarks>
public sealed class ReplicatedDictionaryOptions
{
    private const int NameBytesMax = 128;

    /// <summary>The maximum number of entries. A write that would exceed it is rejected.</summary>
    public long EntriesMax { get; set; } = 1_000_000;

    /// <summary>
    /// The maximum total size of keys and values in bytes, plus 128 bytes per entry. A write that would exceed it is
    /// rejected.
    /// </summary>
    public long BytesMax { get; set; } = 256 << 20;

    /// <exception cref="ArgumentException">The name or an option is out of range.</exception>
    internal MapLimits Check(string name)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        if (name[0] == '$' || Encoding.UTF8.GetByteCount(name) > NameBytesMax)
        {
            throw new ArgumentException(
                $"'{name}' can't be a dictionary's name: it has up to {NameBytesMax} bytes, and no '$' first.",
                nameof(name)
            );
        }

        if (EntriesMax < 1 || BytesMax < 1)
        {
            throw new ArgumentException(
                $"EntriesMax ({EntriesMax}) and BytesMax ({BytesMax}) of '{name}' have to be above zero.",
                paramName: null
            );
        }

        return new MapLimits(EntriesMax, BytesMax, Evicts: false);
    }
}
