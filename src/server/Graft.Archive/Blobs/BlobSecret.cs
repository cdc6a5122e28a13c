using Graft.Network;

namespace Graft.Archive;

/// <summary>A secret for a storage account, from the environment variables of the Azure CLI or from a file.</summary>
/// <param name="Kind">The kind of secret.</param>
/// <param name="Value">The secret, which no message may contain.</param>
/// <param name="Source">Describes where the secret comes from, for error messages.</param>
internal sealed record BlobSecret(BlobSecretKind Kind, string Value, string Source)
{
    private const int FileLengthMax = 16 * 1024;

    private static readonly (string Name, BlobSecretKind Kind)[] Variables =
    [
        ("AZURE_STORAGE_CONNECTION_STRING", BlobSecretKind.ConnectionString),
        ("AZURE_STORAGE_KEY", BlobSecretKind.AccountKey),
        ("AZURE_STORAGE_SAS_TOKEN", BlobSecretKind.SasToken),
    ];

    public override string ToString() => Source;

    /// <summary>Reads the secret from a file, or else from the first variable that is set.</summary>
    /// <exception cref="ArchiveException">No secret was found.</exception>
    internal static BlobSecret Read(string? file, Func<string, string?> environment)
    {
        if (file is not null)
        {
            return ReadFile(file);
        }

        foreach ((string name, BlobSecretKind kind) in Variables)
        {
            if (environment(name)?.Trim() is { Length: > 0 } value)
            {
                return new(kind, Unquote(value), name);
            }
        }

        throw Missing(
            $"Set the environment variable {Variables[0].Name}, {Variables[1].Name} or {Variables[2].Name} for the "
                + "Graft process, or add credentials=PATH to the archive URL. To use a managed or workload identity, "
                + "add credentials=machine."
        );
    }

    /// <summary>Creates the exception for a secret that doesn't have the format of its kind.</summary>
    internal ArchiveException Malformed()
    {
        string expected = Kind switch
        {
            BlobSecretKind.ConnectionString =>
                "a connection string with AccountName and AccountKey, or with BlobEndpoint and SharedAccessSignature",
            BlobSecretKind.AccountKey => "an account key in Base64",
            _ => "a SAS token such as sv=…&sig=…, without a URL",
        };
        return new(ArchiveError.Refused, $"The archive's credentials in {Source} are not valid. Expected {expected}.");
    }

    private static BlobSecret ReadFile(string path)
    {
        char[] buffer = new char[FileLengthMax];
        int length;
        try
        {
            using FileStream file = File.OpenRead(path);
            using var reader = new StrictTextReader(file);
            length = reader.ReadBlock(buffer);
        }
        catch (Exception failed)
            when (failed is IOException or UnauthorizedAccessException or ArgumentException or DecodingException)
        {
            throw Missing($"Could not read {path}: {failed.Message}", failed);
        }

        string text = new string(buffer, 0, length).Trim();
        if (text.Length == 0 || length == FileLengthMax || text.Any(char.IsControl))
        {
            throw Missing($"{path} must contain one line with a connection string, an account key or a SAS token.");
        }

        text = Unquote(text);

        // Base64 has '=' only at its end.
        BlobSecretKind kind =
            text.Contains(';', StringComparison.Ordinal) ? BlobSecretKind.ConnectionString
            : text.TrimEnd('=').Contains('=', StringComparison.Ordinal) ? BlobSecretKind.SasToken
            : BlobSecretKind.AccountKey;
        return new(kind, text, $"the file {path}");
    }

    // The Azure CLI prints a secret as a JSON string, unless it is run with -o tsv.
    private static string Unquote(string text) => text is ['"', .. var inner, '"'] ? inner : text;

    private static ArchiveException Missing(string detail, Exception? inner = null) =>
        new(ArchiveError.Refused, $"No credentials were found for the archive. {detail}", inner);
}
