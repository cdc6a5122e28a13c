namespace Graft.Archive.Tests;

public sealed class ArchiveUrlTests
{
    [Fact]
    public void A_bucket_is_named_with_all_that_is_needed()
    {
        ArchiveUrl? url = ArchiveUrl.Parse(
            "s3://acme/graft/one?region=eu-central-1&endpoint=http://127.0.0.1:9000&credentials=/etc/graft/s3",
            out _
        );

        Assert.Equal(new BucketUrl("acme", "graft/one", "eu-central-1", "http://127.0.0.1:9000", "/etc/graft/s3"), url);
        Assert.Equal("s3://acme/graft/one", url?.ToString());
        Assert.Equal(new BucketUrl("acme", "", null, null, null), ArchiveUrl.Parse("s3://acme/", out _));
    }

    [Fact]
    public void A_container_is_identified_by_its_account_name_and_prefix()
    {
        ArchiveUrl? url = ArchiveUrl.Parse(
            "azure://acme/backups/graft/one/?credentials=machine&encryption-scope=s",
            out _
        );

        Assert.Equal(new ContainerUrl("acme", "backups", "graft/one", null, "machine") { EncryptionScope = "s" }, url);
        Assert.Equal("azure://acme/backups/graft/one", url?.ToString());
        Assert.Equal("azure://acme/backups", ArchiveUrl.Parse("azure://acme/backups", out _)?.ToString());
    }

    [Fact]
    public void Everything_else_is_a_folder() =>
        Assert.Equal(new FolderUrl("/backups/graft"), ArchiveUrl.Parse("/backups/../backups/graft", out _));

    // Otherwise graft restore would report a missing file, and repeat the secret.
    [Theory]
    [InlineData("https://acme.blob.core.windows.net/backups?sig=hunter2", true)]
    [InlineData("AccountName=acme;accountkey=hunter2", true)]
    [InlineData("s3://acme", true)]
    [InlineData("backups/a=b;c.db", false)]
    public void A_URL_or_connection_string_is_not_taken_for_a_path(string text, bool isRemote) =>
        Assert.Equal(isRemote, ArchiveUrl.IsRemote(text));

    [Theory]
    [InlineData("", "a directory path")]
    [InlineData("gs://acme", "a directory path")]
    [InlineData("s3://", "has no valid bucket name")]
    [InlineData("s3:///graft", "has no valid bucket name")]
    [InlineData("s3://acme/a b", "letters, digits")]
    [InlineData("s3://acme?regoin=x", "invalid option 'regoin'")]
    [InlineData("s3://acme?secret-key=hunter2", "invalid option 'secret-key'")]
    [InlineData("s3://key:hunter2/hunter2@acme/graft", "'s3://…@acme/graft' has no valid bucket name")]
    [InlineData("abs://acme:hunter2@backups", "'abs://…@backups' is not a valid archive location")]
    [InlineData("AccountName=acme;AccountKey=hunter2", "AZURE_STORAGE_CONNECTION_STRING")]
    [InlineData("BlobEndpoint=https://host;SharedAccessSignature=sig=hunter2", "AZURE_STORAGE_CONNECTION_STRING")]
    [InlineData("s3://acme?region=", "has an invalid option 'region='")]
    [InlineData("s3://acme?endpoint=127.0.0.1:9000", "https://HOST:PORT")]
    [InlineData("s3://acme?endpoint=http://user:secret@host", "https://HOST:PORT")]
    [InlineData("s3://acme?sse=kms", "sse=aws:kms")]
    [InlineData("s3://acme?sse=AES256&kms-key=k", "uses no KMS key")]
    [InlineData("s3://acme?kms-key=a%0Ab", "a key ID")]
    [InlineData("azure://", "account's name is not valid")]
    [InlineData("azure://acme.blob.core.windows.net/backups", "account's name is not valid")]
    [InlineData("azure://acme", "container's name is not valid")]
    [InlineData("azure://acme/a--b", "container's name is not valid")]
    [InlineData("azure://acme/backups/a b", "letters, digits")]
    [InlineData("azure://acme/backups/../other", "end with a period")]
    [InlineData("azure://acme/backups/a//b", "may be empty")]
    [InlineData("azure://acme/backups?region=x", "invalid option 'region'")]
    [InlineData("azure://acme/backups?sig=hunter2", "A SAS token belongs in")]
    [InlineData("azure://acme/backups?credentials=AccountKey=hunter2", "must not contain a secret")]
    [InlineData("azure://acme/backups?endpoint=https://host?sig=hunter2", "https://HOST:PORT")]
    [InlineData("azure://acme/backups?endpoint=http://127.0.0.1:9/acme&credentials=machine", "with https://")]
    [InlineData("https://acme.blob.core.windows.net/backups?sig=hunter2", "azure://ACCOUNT/CONTAINER/PREFIX")]
    public void An_invalid_URL_is_rejected_with_advice(string text, string advice)
    {
        Assert.Null(ArchiveUrl.Parse(text, out string? complaint));
        Assert.Contains(advice, complaint, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", complaint, StringComparison.Ordinal);
    }
}
