using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Graft.Sqlite;

/// <summary>The secret from which all executions of one write or transaction derive their UUIDs.</summary>
/// <remarks>
/// The entry's seed can't serve this purpose, because it has 64 bits and <c>random()</c> reveals it. This seed is
/// created on first use, so the log contains it only where it is needed. Not thread-safe.
/// </remarks>
/// <param name="recorded">The value that an earlier execution used, if any.</param>
internal sealed class UuidSeed(UInt128? recorded = null)
{
    internal const int Bytes = 16;

    /// <summary>The value; null if no UUID has needed it.</summary>
    internal UInt128? Value { get; private set; } = recorded;

#pragma warning disable RS0030 // UUIDs must be unguessable.
    internal UInt128 GetOrCreate() =>
        Value ??= BinaryPrimitives.ReadUInt128LittleEndian(RandomNumberGenerator.GetBytes(Bytes));
#pragma warning restore RS0030
}
