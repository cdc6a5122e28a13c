using System.Net.Http.Headers;
using System.Text;
using System.Text.Unicode;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Decodes the SQL of a request with <see cref="StrictTextReader"/> and the charset in <c>Content-Type</c>. Every
/// method throws <see cref="RequestRefusedException"/> unless SQLite will read the SQL exactly as it was sent.
/// </summary>
internal static class SqlEncoding
{
    private const string Advice =
        "convert the SQL to UTF-8, or specify its encoding, as in Content-Type: text/plain; charset=windows-1252";

    /// <summary>Like <see cref="Read"/>, but doesn't copy plain UTF-8. A string would be twice as large.</summary>
    internal static SqlStatement ReadStatement(ReadOnlyMemory<byte> body, string? contentType) =>
        IsPlain(body.Span, contentType) ? SqlStatement.FromUtf8(body) : new SqlStatement(Read(body, contentType));

    /// <summary>Decodes SQL text that is entirely in memory.</summary>
    internal static string Read(ReadOnlyMemory<byte> body, string? contentType)
    {
        if (IsPlain(body.Span, contentType))
        {
            return Encoding.UTF8.GetString(body.Span);
        }

        try
        {
            using var bytes = new MemoryStream(body.ToArray());
            using StrictTextReader reader = Open(bytes, DeclaredFor(bytes, contentType));
            string sql = reader.ReadToEnd();
            return ScriptCheck.FindProblem(sql) is { } problem ? throw new RequestRefusedException(problem) : sql;
        }
        catch (DecodingException invalid)
        {
            throw new RequestRefusedException(invalid.Message);
        }
    }

    /// <summary>Checks a script of any length, and converts it to UTF-8 if necessary.</summary>
    /// <param name="script">The script.</param>
    /// <param name="contentType">The request's Content-Type.</param>
    /// <param name="newFile">Returns a path for the converted file.</param>
    /// <param name="cancellation">Cancels the check.</param>
    /// <returns>
    /// A temporary file that is deleted when the stream closes, or null if the script is already plain UTF-8.
    /// </returns>
    internal static FileStream? Convert(
        Stream script,
        string? contentType,
        Func<string> newFile,
        CancellationToken cancellation
    )
    {
        Encoding? declared;
        try
        {
            declared = DeclaredFor(script, contentType);
            using StrictTextReader reader = Open(script, declared);
            ScriptCheck.ThrowIfPartIsIgnored(reader, cancellation);
            if (declared is null && reader.MarkLength == 0)
            {
                return null;
            }
        }
        catch (FormatException invalid)
        {
            throw new RequestRefusedException(invalid.Message);
        }

        FileStream converted = File.Create(newFile(), bufferSize: 0, FileOptions.DeleteOnClose);
        try
        {
            using StrictTextReader reader = Open(script, declared);
            using var writer = new StreamWriter(converted, bufferSize: 1 << 16, leaveOpen: true);
            reader.CopyTo(writer);
            return converted;
        }
        catch
        {
            converted.Dispose();
            throw;
        }
    }

    /// <summary>Validates a statement that arrived as a JSON string or in a URL.</summary>
    /// <returns>The statement without trailing zero characters.</returns>
    internal static string WithoutZeros(string sql)
    {
        int zero = sql.IndexOf('\0', StringComparison.Ordinal);
        return zero < 0 ? sql
            : !sql.AsSpan(zero).ContainsAnyExcept("\0 \t\r\n") ? sql[..zero]
            : throw new RequestRefusedException(
                $"line {1 + sql.AsSpan(0, zero).Count('\n')} of the SQL contains a zero byte (NUL), and SQLite would "
                    + "ignore everything after it. Remove the byte, or write the value in hexadecimal: "
                    + "CAST(x'610062' AS TEXT)"
            );
    }

    // Whether decoding would return the same bytes. ISO-2022 uses only ASCII bytes, after an escape character.
    private static bool IsPlain(ReadOnlySpan<byte> body, string? contentType) =>
        !body.Contains((byte)0)
        && (
            (Ascii.IsValid(body) && !body.Contains((byte)'\e'))
            || (Utf8.IsValid(body) && CharsetOf(contentType) is null)
        )
        && StrictTextReader.FromMark(body) is null
        && ScriptCheck.FindProblem(body) is null;

    private static StrictTextReader Open(Stream bytes, Encoding? declared)
    {
        bytes.Position = 0;
        return new StrictTextReader(bytes, Advice, declared);
    }

    // Returns null for UTF-8.
    private static string? CharsetOf(string? contentType) =>
        MediaTypeHeaderValue.TryParse(contentType, out MediaTypeHeaderValue? type)
        && type.CharSet?.Trim('"') is { Length: > 0 } name
        && name.ToUpperInvariant() is not ("UTF-8" or "UTF8")
            ? name
            : null;

    // Some HTTP clients declare ISO-8859-1 by default, whatever they send. Obeying them would store garbled text.
    private static Encoding? DeclaredFor(Stream bytes, string? contentType) =>
        CharsetOf(contentType) is not { } name ? null
        : !HasUtf8Sequences(bytes) ? StrictTextReader.Named(name)
        : throw new RequestRefusedException(
            $"Content-Type declares the charset {name}, but the SQL is also valid UTF-8, with other characters; "
                + "send UTF-8, and declare charset=utf-8"
        );

    private static bool HasUtf8Sequences(Stream bytes)
    {
        try
        {
            using StrictTextReader reader = Open(bytes, null);
            return reader.CopyTo(TextWriter.Null) < bytes.Length && reader.MarkLength == 0;
        }
        catch (DecodingException)
        {
            return false;
        }
    }
}
