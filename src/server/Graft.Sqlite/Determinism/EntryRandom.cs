namespace Graft.Sqlite;

/// <summary>
/// The SplitMix64 random number generator (Steele, Lea, Flood 2014), reseeded for each entry with the entry's seed. The
/// algorithm is part of the log format: a different generator would produce different rows.
/// </summary>
internal record struct EntryRandom
{
    private ulong _state;

    internal EntryRandom(ulong seed) => _state = seed;

    internal ulong Next()
    {
        unchecked
        {
            ulong mixed = _state += 0x9E3779B97F4A7C15;
            mixed = (mixed ^ (mixed >> 30)) * 0xBF58476D1CE4E5B9;
            mixed = (mixed ^ (mixed >> 27)) * 0x94D049BB133111EB;
            return mixed ^ (mixed >> 31);
        }
    }

    /// <summary>
    /// Fills the buffer with eight bytes per number, little-endian. The last number is truncated as needed.
    /// </summary>
    internal void Fill(Span<byte> bytes)
    {
        for (int i = 0; i < bytes.Length; i += sizeof(ulong))
        {
            ulong number = Next();
            for (int k = 0; k < sizeof(ulong) && i + k < bytes.Length; k++)
            {
                bytes[i + k] = (byte)(number >> (8 * k) & 0xFF);
            }
        }
    }
}
