namespace Graft.Archive;

/// <summary>The kinds of secret that authorize requests to a storage account.</summary>
internal enum BlobSecretKind
{
    ConnectionString,
    AccountKey,
    SasToken,
}
