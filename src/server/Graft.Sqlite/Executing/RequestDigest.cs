using System.Buffers.Binary;
using System.IO.Hashing;

namespace Graft.Sqlite;

/// <summary>Computes the digest that tells a retry from a different request with the same idempotency key.</summary>
/// <remarks>
/// <para>
/// The digest covers the SQL texts, their values and their expected row counts, and nothing that an interface, a node
/// or an attempt can change: no flags, limits, credentials or connection state. Zero means that the request is unknown,
/// and matches any digest.
/// </para>
/// <para>
/// Sessions store digests, so the algorithm must never change. It needn't resist attacks, because a session belongs to
/// one account. Never add a secret, such as a password, to a digest.
/// </para>
/// </remarks>
internal struct RequestDigest
{
    /// <summary>The digest of any commit of an open transaction, because a second run can have other calls.</summary>
    internal const ulong Commit = 1;

    /// <summary>The digest of any other request that only uses up its key (<see cref="ClaimStatement"/>).</summary>
    internal const ulong Claim = 2;

    private ulong _ordered;

    // A sum, because a client that encodes a dictionary again may change the order of the named values.
    private ulong _named;
    private ulong _items;

    internal readonly ulong Value => Math.Max(Claim + 1, Mix(_ordered, _named));

    /// <summary>Hashes a SQL text for <see cref="AddItem"/>.</summary>
    internal static ulong HashOf(ReadOnlySpan<byte> sql) => XxHash3.HashToUInt64(sql);

    /// <summary>Returns the digest of a request that consists of one text without values.</summary>
    internal static ulong OfText(ReadOnlySpan<byte> text) => OfHash(HashOf(text));

    /// <summary>Like <see cref="OfText"/>, for an upload. Leaves the stream at its start.</summary>
    internal static async ValueTask<ulong> OfStreamAsync(Stream upload, CancellationToken cancellation)
    {
        CallerContext.Leave();
        var hash = new XxHash3();
        byte[] buffer = new byte[1 << 16];
        for (int count; (count = await upload.ReadAsync(buffer, cancellation)) > 0; )
        {
            hash.Append(buffer.AsSpan(0, count));
        }

        upload.Position = 0;
        return OfHash(hash.GetCurrentHashAsUInt64());
    }

    /// <summary>Returns the digest of a request's statements, or zero for any other bytes.</summary>
    /// <remarks>Other commands can differ between attempts, so their senders supply the digest.</remarks>
    internal static ulong OfCommand(ReadOnlyMemory<byte> command)
    {
        try
        {
            return SqlCommandCodec.ReadOwnKind(command, out ReadOnlyMemory<byte> body) switch
            {
                SqlCommandKind.Statements when !ClaimStatement.Is(body) => OfStatements(body),
                SqlCommandKind.Vacuum => OfText("VACUUM"u8),
                _ => 0,
            };
        }
        catch (SqlFormatException)
        {
            return 0;
        }
    }

    /// <summary>Begins the next item.</summary>
    internal void AddItem(ulong textHash, long? expectedRows = null)
    {
        _ordered = Mix(Mix(_ordered, textHash), unchecked((ulong)(expectedRows ?? -1)));
        _items++;
    }

    /// <summary>Adds a value of the current item. The name has no prefix, and is empty if there is none.</summary>
    internal void AddValue(ReadOnlySpan<byte> name, SqlValue value)
    {
        ulong content = value.Kind switch
        {
            SqlValueKind.Integer => unchecked((ulong)value.Integer),
            SqlValueKind.Real => BitConverter.DoubleToUInt64Bits(value.Real),
            SqlValueKind.Text or SqlValueKind.Blob => HashOf(value.Bytes.Span),
            _ => (ulong)value.Length,
        };
        ulong hash = Mix((ulong)value.Kind, content);
        if (name.IsEmpty)
        {
            _ordered = Mix(_ordered, hash);
        }
        else
        {
            _named = unchecked(_named + Mix(Mix(_items, HashOf(name)), hash));
        }
    }

    private static ulong OfHash(ulong textHash)
    {
        RequestDigest digest = default;
        digest.AddItem(textHash);
        return digest.Value;
    }

    private static ulong OfStatements(ReadOnlyMemory<byte> body)
    {
        bool isStrict = SqlCommandCodec.ReadHead(body, out SqlItemReader items).BindStrictly;
        RequestDigest digest = default;
        SurplusValues surplus = default;
        ReadOnlyMemory<byte> sql = default;
        ulong textHash = HashOf([]);
        while (items.ReadItem())
        {
            // A repeated text takes no space in the command, and is therefore hashed only once.
            if (!items.Sql.Equals(sql))
            {
                (sql, textHash) = (items.Sql, HashOf(items.Sql.Span));
            }

            // A node that hasn't applied the upgrade yet removes the text of such an item (SurplusPrecheck).
            digest.AddItem(isStrict && surplus.AreIn(items) ? 0 : textHash, items.ExpectedRowCount);
            while (items.ReadParameter(out ReadOnlyMemory<byte> name, out SqlValue value))
            {
                if (!name.Span.SequenceEqual(ConnectionParameter.Name) && !ApplicationParameter.IsName(name.Span))
                {
                    digest.AddValue(name.Span, value);
                }
            }
        }

        return digest.Value;
    }

    private static ulong Mix(ulong first, ulong second)
    {
        Span<byte> bytes = stackalloc byte[2 * sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, first);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[sizeof(ulong)..], second);
        return XxHash3.HashToUInt64(bytes);
    }
}
