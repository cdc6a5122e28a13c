using System.Buffers.Binary;
using System.Text;

namespace Graft.DatabasePages;

/// <summary>Queries about the databases that any node can serve.</summary>
/// <remarks>
/// An empty query returns the list of databases. A database name returns all of that database's pages.
/// </remarks>
internal static class PageQuery
{
    private const long BytesMax = 64 << 20;

    internal static async ValueTask<ReadOnlyMemory<byte>> AnswerAsync(
        PageImage image,
        ReadOnlyMemory<byte> query,
        CancellationToken cancellation
    )
    {
        using var answer = new MemoryStream();
        if (query.IsEmpty)
        {
            using var writer = new BinaryWriter(answer);
            JournalHead.WriteCatalog(writer, image.Run, image.Databases);
            return answer.ToArray();
        }

        string name = Encoding.UTF8.GetString(query.Span);
        PageDatabase? asked = image.Databases.FirstOrDefault(database => database.Name == name);
        long bytes = (asked?.Size ?? 0L) * (asked?.PageSize ?? 0);
        if (bytes > BytesMax)
        {
            throw new InvalidOperationException($"'{name}' has {bytes} bytes, and an answer up to {BytesMax}.");
        }

        byte[] head = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(head, image.Run.Number);
        byte[] pages = new byte[bytes];
        await image.ForEachAsync(
            (database, number, page) =>
            {
                if (database == asked)
                {
                    page.CopyTo(pages.AsSpan((int)(number - 1) * page.Length));
                }
            },
            pause: null,
            cancellation
        );
        return (byte[])[.. head, .. pages];
    }
}
