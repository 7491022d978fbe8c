// Times of expiry, against values from GNU date.
import RastKeyValue
import Testing

struct TimestampTests {
    @Test(
        "a time is read in any zone",
        arguments: [
            ("1970-01-01T00:00:00Z", 0), ("2027-01-01T00:00:00Z", 1_798_761_600),
            ("2027-01-01t02:30:00.123456+02:30", 1_798_761_600), ("2026-12-31T19:00:00-05:00", 1_798_761_600),
            ("2000-02-29T12:00:00Z", 951_825_600), ("9999-12-31T23:59:59Z", 253_402_300_799),
        ])
    func valid(text: String, seconds: Int) {
        #expect(Timestamp(text)?.seconds == seconds)
        #expect(Timestamp(Timestamp(seconds: seconds).description)?.seconds == seconds)
    }

    @Test(
        "a time that does not exist, or has no zone, is refused",
        arguments: [
            "", "2027-01-01", "2027-01-01T00:00:00", "2100-02-29T00:00:00Z", "2027-13-01T00:00:00Z",
            "2027-01-00T00:00:00Z", "2027-01-01T24:00:00Z", "2027-01-01T00:00:00.Z",
            "2027-01-01T00:00:00+24:00",
        ])
    func invalid(text: String) { #expect(Timestamp(text) == nil) }
}

@Test(
    "dates as RFC 9110 §5.6.7 writes them",
    arguments: [
        (0, "Thu, 01 Jan 1970 00:00:00 GMT"), (784_111_777, "Sun, 06 Nov 1994 08:49:37 GMT"),
        (951_782_400, "Tue, 29 Feb 2000 00:00:00 GMT"), (951_868_799, "Tue, 29 Feb 2000 23:59:59 GMT"),
        (951_868_800, "Wed, 01 Mar 2000 00:00:00 GMT"), (4_107_542_400, "Mon, 01 Mar 2100 00:00:00 GMT"),
        (1_735_689_599, "Tue, 31 Dec 2024 23:59:59 GMT"),
    ])
func httpDates(seconds: Int, expected: String) {
    #expect(Timestamp(seconds: seconds).httpDate == expected)
}
