using System.Text.Unicode;
using Graft.Network;

namespace Graft.Sqlite;

/// <summary>
/// Identifies a file to be loaded by its first bytes, so that a wrong file type gets a specific error. Also
/// decompresses gzip files.
/// </summary>
internal static class FileTypeSniffer
{
    /// <summary>The number of leading bytes that is enough to identify a file.</summary>
    internal const int HeaderBytes = 512;

    // A tar archive's magic number follows the name and metadata of its first file.
    private const int TarMarkAt = 257;

    // With fewer bytes, IsBinary can't reliably distinguish binary data from text.
    private const int MinSampleBytes = 64;

    private const string Unpack = "extract the archive, and load the extracted file";
    private const string Sheet = "save the table as CSV, and import the CSV file";

    private static readonly (byte[] Begin, string What)[] Kinds =
    [
        ([0x50, 0x4B, 3, 4], $"a ZIP archive; {Unpack}. Spreadsheets are ZIP archives too; for a spreadsheet, {Sheet}"),
        ([0x50, 0x4B, 5, 6], "an empty ZIP archive"),
        ([0x1F, 0x8B], "compressed with gzip; decompress it with gunzip"),
        ([0x1F, 0x9D], "compressed with compress; decompress it with uncompress"),
        ([0xFD, 0x37, 0x7A, 0x58, 0x5A, 0], "compressed with xz; decompress it with xz -d"),
        // The fourth byte of a bzip2 file is its block size, a digit from 1 to 9.
        .. Enumerable
            .Range('1', 9)
            .Select(static size =>
                ((byte[])[.. "BZh"u8, (byte)size, .. "1AY&SY"u8], "compressed with bzip2; decompress it with bzip2 -d")
            ),
        ([0x28, 0xB5, 0x2F, 0xFD], "compressed with zstd; decompress it with zstd -d"),
        ([0x04, 0x22, 0x4D, 0x18], "compressed with lz4; decompress it with lz4 -d"),
        ([0x37, 0x7A, 0xBC, 0xAF, 0x27, 0x1C], $"a 7z archive; {Unpack}"),
        ([.. "Rar!"u8, 0x1A, 7], $"a RAR archive; {Unpack}"),
        ([.. "GRAFTENC"u8], "an encrypted backup; load it with graft restore, or decrypt it with graft decrypt"),
        ([.. "%PDF-"u8], "a PDF document, which has no rows to load; use the source file instead"),
        ([0x89, 0x50, 0x4E, 0x47, 0x0D, 0x0A], "a PNG image, which has no rows to load"),
        ([0xFF, 0xD8, 0xFF], "a JPEG image, which has no rows to load"),
        ([.. "GIF89a"u8], "a GIF image, which has no rows to load"),
        ([.. "GIF87a"u8], "a GIF image, which has no rows to load"),
        ([0xD0, 0xCF, 0x11, 0xE0, 0xA1, 0xB1, 0x1A, 0xE1], $"a legacy Excel or Word document; {Sheet}"),
        (
            [0, 1, 0, 0, .. "Standard "u8],
            "a Microsoft Access database; export the tables as CSV, and import the CSV files"
        ),
        ([.. "PGDMP"u8], "a PostgreSQL custom-format dump; export the tables as CSV, and import the CSV files"),
        // https://sqlite.org/fileformat2.html#walformat, #the_rollback_journal and https://sqlite.org/walformat.html
        ([0x37, 0x7F, 0x06, 0x82], DescribeSidecar("WAL", "-wal")),
        ([0x37, 0x7F, 0x06, 0x83], DescribeSidecar("WAL", "-wal")),
        ([0xD9, 0xD5, 0x05, 0xF9, 0x20, 0xA1, 0x63, 0xD7], DescribeSidecar("journal", "-journal")),
        ([0x18, 0xE2, 0x2D, 0], DescribeSidecar("WAL index", "-shm")),
    ];

    /// <summary>Whether the file is a SQLite database.</summary>
    /// <param name="head">The first bytes of the file. 16 are enough.</param>
    internal static bool IsDatabase(ReadOnlySpan<byte> head) => head.StartsWith("SQLite format 3\0"u8);

    /// <summary>
    /// Whether the file is compressed with gzip, as a compressed backup is. <see cref="Open"/> decompresses such a
    /// file.
    /// </summary>
    /// <param name="head">The first bytes of the file. Three are enough.</param>
    internal static bool IsGzip(ReadOnlySpan<byte> head) => head.StartsWith((ReadOnlySpan<byte>)[0x1F, 0x8B, 8]);

    /// <summary>Describes a file that is neither a SQLite database nor text.</summary>
    /// <param name="head">
    /// The first bytes of the file. <see cref="HeaderBytes"/> identify all known types, and 16 identify most.
    /// </param>
    /// <returns>The file type and a remedy, phrased to follow "it is"; null if the file may be text.</returns>
    internal static string? Describe(ReadOnlySpan<byte> head)
    {
        foreach ((byte[] magic, string description) in Kinds)
        {
            if (head.StartsWith(magic))
            {
                return description;
            }
        }

        return head.Length > TarMarkAt && head[TarMarkAt..].StartsWith("ustar"u8) && head[..TarMarkAt].Contains((byte)0)
                ? $"a tar archive; {Unpack}"
            : IsBinary(head)
                ? "neither a SQLite database nor a text file. If it is an encrypted database, decrypt it and "
                    + "load the decrypted copy"
            : null;
    }

    /// <summary>Returns a stream that decompresses a gzip file.</summary>
    /// <param name="packed">
    /// The compressed file. Closed with the returned stream unless <paramref name="leaveOpen"/> is true.
    /// </param>
    /// <param name="bytesMax">
    /// The limit on the decompressed size, because a small file can expand to more than the disk holds.
    /// </param>
    /// <param name="leaveOpen">Whether to leave the file open.</param>
    /// <returns>
    /// The decompressed stream. Reading throws <see cref="InvalidDataException"/> if the limit is exceeded or the file
    /// is corrupt.
    /// </returns>
    internal static Stream Open(Stream packed, long bytesMax = Upload.SizeMax, bool leaveOpen = false) =>
        new UnpackedFile(packed, bytesMax, leaveOpen);

    private static string DescribeSidecar(string fileType, string suffix) =>
        $"the {fileType} file of a database, not the database itself; use the file with the same name without the "
        + $"{suffix} suffix";

    // Text has few control characters, whereas about one in ten random bytes is one.
    private static bool IsBinary(ReadOnlySpan<byte> head)
    {
        if (head.Length < MinSampleBytes || Utf8.IsValid(head) || StrictTextReader.FromMark(head) is not null)
        {
            return false;
        }

        int controlBytes = 0;
        foreach (byte value in head)
        {
            controlBytes += value is (> 0 and < 9) or (> 13 and < 26) or (> 27 and < 32) or 127 ? 1 : 0;
        }

        return controlBytes * 20 > head.Length;
    }
}
