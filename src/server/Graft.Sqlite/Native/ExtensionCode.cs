using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace Graft.Sqlite;

/// <summary>The native code of an extension, as its file was when this object was created. Thread-safe.</summary>
/// <remarks>
/// An extension keeps SQLite's function table in a global variable (<c>SQLITE_EXTENSION_INIT1</c> in sqlite3ext.h), so
/// each SQLite library of the process needs its own copy of the file. The copy also lets an operator overwrite or
/// delete the original. The entry point is called directly, so SQLite's own loader is never enabled.
/// </remarks>
internal sealed unsafe class ExtensionCode
{
    // SQLITE_OK_LOAD_PERMANENTLY.
    private const int LoadedPermanently = 256;

    // SQLITE_LIMIT_SQL_LENGTH.
    private const int SqlLengthLimit = 1;

    private static readonly Lock Gate = new();
    private static readonly Dictionary<string, SqliteLibrary> OwnersOfOriginals = new(StringComparer.Ordinal);

    [ThreadStatic]
    private static nint _seenRoutines;

    private readonly SqliteExtension _source;
    private readonly byte[] _content;
    private readonly Dictionary<SqliteLibrary, (nint Entry, nint Routines, nint Filtering)> _bound = [];

    /// <exception cref="SqliteLibraryException">The file can't be read, or is truncated.</exception>
    internal ExtensionCode(SqliteExtension source)
    {
        _source = source;
        try
        {
            _content = source.EntryPoint == 0 ? File.ReadAllBytes(source.FilePath) : [];
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw source.Refuse($"the file can't be read. {exception.Message.TrimEnd('.')}");
        }

        if (IsTruncated(_content))
        {
            throw source.Refuse($"the file is truncated after {_content.Length} bytes. Copy or download it again");
        }

        Digest = Convert.ToHexStringLower(SHA256.HashData(_content));
    }

    /// <summary>The SHA-256 hash of the file, as <c>sha256sum</c> prints it.</summary>
    internal string Digest { get; }

    /// <summary>Registers the extension's functions and modules on a connection.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="filter">
    /// What the extension may register; null for everything. After the check at startup, it must always or never be
    /// null, because the extension has one function table for all its connections.
    /// </param>
    /// <exception cref="SqliteLibraryException">The file can't be loaded.</exception>
    /// <exception cref="SqliteException">The extension reported an error.</exception>
    internal void AddTo(SqliteConnection connection, ExtensionFilter? filter)
    {
        SqliteLibrary library = connection.Library;
        (nint Entry, nint Routines, nint Filtering) bound;
        lock (Gate)
        {
            if (!_bound.TryGetValue(library, out bound))
            {
                nint entry = _source.EntryPoint != 0 ? _source.EntryPoint : FindEntry(Load(library));
                nint routines = FindRoutines(library);
                _bound[library] = bound = (entry, routines, ExtensionRoutines.Create(library, routines));
            }
        }

        byte* error = null;
        var initialize = (delegate* unmanaged[Cdecl]<nint, byte**, nint, int>)bound.Entry;
        int sqlLength = library.Limit(connection.Handle, SqlLengthLimit, filter is { AllowsSql: false } ? 0 : -1);
        ExtensionRoutines.Enter(connection, bound.Routines, filter);
        int code = initialize(connection.Handle, &error, filter is null ? bound.Routines : bound.Filtering);
        ExtensionRoutines.Leave();
        connection.SetLimit(SqlLengthLimit, sqlLength);
        if (code is not (ResultCode.Ok or LoadedPermanently))
        {
            string message =
                code == ResultCode.TooBig && filter is { AllowsSql: false }
                    ? "it runs SQL while it loads, which could change a database outside the log"
                    : SqliteLibrary.Text(error == null ? library.ErrorText(code) : error);
            ((delegate* unmanaged[Cdecl]<byte*, void>)library.Free)(error);

            // Both codes are local to this node, so the error never becomes the result of a write.
            throw new SqliteException(
                code == ResultCode.NoMemory ? code : ResultCode.CannotOpen,
                $"the initialization of {_source.Label} failed: {message}"
            );
        }
    }

    // The loader maps a truncated file, and the process gets SIGBUS at the first access beyond its end. A 64-bit ELF
    // file ends with e_shnum section headers of 64 bytes, at the offset e_shoff (elf(5)).
    private static bool IsTruncated(ReadOnlySpan<byte> file) =>
        file is [0x7F, (byte)'E', (byte)'L', (byte)'F', 2, 1, ..]
        && (
            file.Length < 64
            || BinaryPrimitives.ReadInt64LittleEndian(file[40..])
                > file.Length - (64L * BinaryPrimitives.ReadUInt16LittleEndian(file[60..]))
        );

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int SeeRoutines(nint database, byte** error, nint routines)
    {
        _seenRoutines = routines;
        return ResultCode.Ok;
    }

    // SQLite doesn't export its function table, but passes it to automatic extensions.
    private nint FindRoutines(SqliteLibrary library)
    {
        nint callback = (nint)(delegate* unmanaged[Cdecl]<nint, byte**, nint, int>)&SeeRoutines;
        _ = ((delegate* unmanaged[Cdecl]<nint, int>)library.Export("sqlite3_auto_extension"))(callback);
        try
        {
            SqliteConnection.OpenInMemory(library).Dispose();
        }
        finally
        {
            _ = ((delegate* unmanaged[Cdecl]<nint, int>)library.Export("sqlite3_cancel_auto_extension"))(callback);
        }

        return Interlocked.Exchange(ref _seenRoutines, 0) is not 0 and var routines
            ? routines
            : throw _source.Refuse($"'{library.Name}' was built with SQLITE_OMIT_LOAD_EXTENSION. Use another build");
    }

    private nint Load(SqliteLibrary library)
    {
        if (TryLoadCopy(out nint handle))
        {
            return handle;
        }

        // The temporary directory may forbid execution, or the file may need libraries in its own directory.
        if (!OwnersOfOriginals.TryAdd(_source.FilePath, library) && OwnersOfOriginals[_source.FilePath] != library)
        {
            throw _source.Refuse(
                $"a second SQLite library needs a copy of it in {Path.GetTempPath()}. Set TMPDIR to a writable "
                    + "directory that allows execution"
            );
        }

        try
        {
            return NativeLibrary.Load(_source.FilePath);
        }
        catch (Exception exception) when (exception is DllNotFoundException or BadImageFormatException)
        {
            throw _source.Refuse(
                $"it isn't a shared library for {RuntimeInformation.RuntimeIdentifier}, or a library that it needs "
                    + $"is missing ({exception.Message.Trim().Split('\n')[^1]})"
            );
        }
    }

    private bool TryLoadCopy(out nint handle)
    {
        handle = 0;
        try
        {
            DirectoryInfo directory = Directory.CreateTempSubdirectory("graft-extension-");
            try
            {
                string copy = Path.Combine(directory.FullName, Path.GetFileName(_source.FilePath));
                File.WriteAllBytes(copy, _content);
                return NativeLibrary.TryLoad(copy, out handle);
            }
            finally
            {
                directory.Delete(recursive: true);
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // Windows can't delete a loaded library.
            return handle != 0;
        }
    }

    // The first two names are SQLite's convention (https://sqlite.org/c3ref/load_extension.html).
    private nint FindEntry(nint handle)
    {
        string file = NameText.Fold(Path.GetFileName(_source.FilePath).Split('.')[0]);
        file = file.StartsWith("lib", StringComparison.Ordinal) ? file[3..] : file;
        foreach (string name in (string[])["extension", string.Concat(file.Where(char.IsAsciiLetter)), _source.Name])
        {
            if (NativeLibrary.TryGetExport(handle, $"sqlite3_{name}_init", out nint entry))
            {
                return entry;
            }
        }

        throw _source.Refuse(
            $"it exports neither sqlite3_extension_init nor sqlite3_{_source.Name}_init. If it is a SQLite extension, "
                + "give it the name that its entry point contains"
        );
    }
}
