namespace Graft.Run.Supervisor.Tests;

public sealed class UserAccountTests
{
    private static readonly string[] Users =
    [
        "# comment",
        "root:x:0:0::/root:/bin/sh",
        "www:x:33:34::/var/www:/bin/sh",
    ];
    private static readonly string[] Groups = ["root:x:0:", "www:x:34:", "media:x:50:ann,www", "staff:x:60:www2"];

    [Theory]
    [InlineData("www", "www 33 34 34,50 /var/www")]
    [InlineData("33", "www 33 34 34,50 /var/www")]
    [InlineData("www:staff", "www 33 60 60 /var/www")]
    [InlineData("1000", "1000 1000 1000 1000 /")]
    [InlineData("1000:7", "1000 1000 7 7 /")]
    public void Users_and_groups_are_found_by_name_or_number(string text, string expected)
    {
        UserAccount found = UserAccount.Find(text, Users, Groups);

        Assert.Equal(
            expected,
            $"{found.Name} {found.User} {found.Group} {string.Join(',', found.Groups)} {found.Home}"
        );
    }

    [Theory]
    [InlineData("")]
    [InlineData("www:")]
    [InlineData("www:www:www")]
    [InlineData("ann")]
    [InlineData("www:ann")]
    [InlineData("-1")]
    [InlineData("4294967295")]
    public void An_invalid_or_unknown_user_is_rejected(string text) =>
        Assert.Throws<FormatException>(() => UserAccount.Find(text, Users, Groups));
}
