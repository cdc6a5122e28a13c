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
    public void Everything_else_is_a_folder() =>
        Assert.Equal(new FolderUrl("/backups/graft"), ArchiveUrl.Parse("/backups/../backups/graft", out _));

    [Theory]
    [InlineData("", "a directory path")]
    [InlineData("gs://acme", "a directory path")]
    [InlineData("s3://", "has no valid bucket name")]
    [InlineData("s3:///graft", "has no valid bucket name")]
    [InlineData("s3://acme/a b", "letters, digits")]
    [InlineData("s3://acme?regoin=x", "invalid option 'regoin=x'")]
    [InlineData("s3://acme?region=", "has an invalid option 'region='")]
    [InlineData("s3://acme?endpoint=127.0.0.1:9000", "https://HOST:PORT")]
    [InlineData("s3://acme?endpoint=http://user:secret@host", "https://HOST:PORT")]
    [InlineData("s3://acme?sse=kms", "sse=aws:kms")]
    [InlineData("s3://acme?sse=AES256&kms-key=k", "uses no KMS key")]
    [InlineData("s3://acme?kms-key=a%0Ab", "a key ID")]
    public void An_invalid_URL_is_rejected_with_advice(string text, string advice)
    {
        Assert.Null(ArchiveUrl.Parse(text, out string? complaint));
        Assert.Contains(advice, complaint, StringComparison.Ordinal);
    }
}
